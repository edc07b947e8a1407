//! Each doubt of the readers has files that raise it, and near misses that do not.

use super::gzip;
use crate::common::assert_has;
use pasc_job::read::intake::Source;
use pasc_job::read::{Files, Parser, Step};
use pasc_traces::checksums::Stamper;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::options::{Options, Text};
use pasc_traces::{Problem, Whose, json};
use pasc_vm::Program;
use std::io::{self, Cursor, Read};
use std::sync::Arc;
use std::sync::LazyLock;

static PROGRAM: LazyLock<Program> = LazyLock::new(|| {
    let source = "use std.decimal
message Row { payee: text, amount: Decimal }
message Order { payee: text, discount: int = 0, line2: option<text>, updated_at: option<text> }
message Item { count: int, price: Decimal }
message Sale { fee: int = 0 }
message Request { bytes: int }
enum Grade { A, NotRated }
message Bond { grade: Grade = Grade.A, pm10: int = 0 }
on Row(m) when m.amount > 0 { reply m }
";
    pasc_lang::compile(&pasc_lang::SourceFile::new("main.pasc", source))
        .unwrap()
        .program
});

pub(super) const TABLE: &str = "day,payee,amount,note\n2030-01-02,Shop,5.25,a\n2030-01-03,Rent,600,b\n2030-01-04,Cafe,3.10,c\n";

/// Gives a few bytes at a time, as a pipe may.
struct Pieces(Cursor<Vec<u8>>);

impl Source for Pieces {}

impl Read for Pieces {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&mut self.0).take(7).read(buffer)
    }
}

/// Files of rows, which are all named `stdin`.
pub(super) fn files(contents: &[impl AsRef<[u8]>]) -> Files {
    let contents = Vec::from_iter(contents.iter().map(|content| content.as_ref().to_vec()));
    let options = Options {
        message: Some("Row".to_owned()),
        ..Options::default()
    };
    let mut files = Files::new(contents.iter().map(|_| "-".into()), options);
    let contents = std::sync::Mutex::new(contents.into_iter());
    files.open = Arc::new(move |_| {
        Ok(Box::new(Pieces(Cursor::new(
            contents.lock().unwrap().next().unwrap(),
        ))))
    });
    files
}

fn whose() -> Vec<Whose<'static>> {
    vec![Whose {
        program: &PROGRAM,
        own: "p",
    }]
}

/// Reads to the end, and skips malformed records. `None` if a file is broken.
pub(super) fn read(files: Files) -> Option<(Parser<'static>, Vec<Doubt>)> {
    let mut parser = Parser::open(files, whose()).ok()?;
    let mut doubts = Vec::new();
    loop {
        let step = parser.step();
        doubts.extend(std::iter::from_fn(|| parser.take_doubt()));
        match step {
            Ok(Step::End) => return Some((parser, doubts)),
            Ok(_) | Err(Problem::Malformed(_)) => {}
            Err(_) => return None,
        }
    }
}

#[track_caller]
pub(super) fn assert_doubt(files: Files, cause: Cause, part: &str) {
    let (_, doubts) = read(files).unwrap();
    assert!(
        matches!(&doubts[..], [doubt] if doubt.cause == cause),
        "{part}: {doubts:?}"
    );
    assert_has(doubts[0].text().plain(), part);
}

#[track_caller]
pub(super) fn assert_clean(files: Files, records: u64) {
    let mut parser = Parser::open(files, whose()).unwrap();
    while parser.step().unwrap() != Step::End {}
    assert_eq!((parser.take_doubt(), parser.records()), (None, records));
}

pub(super) fn with_footer(text: &str, footer: &str) -> Files {
    let mut files = files(&[text]);
    files.options.table.footer = Some(footer.to_owned());
    files
}

#[test]
fn each_record_of_an_unknown_type_is_a_doubt() {
    let typed = |rows: &str| {
        let mut files = files(&[format!("kind,payee,amount\n{rows}")]);
        files.options.message = None;
        files.options.type_field = Some("kind".to_owned());
        files
    };
    assert_doubt(typed("row,a,1\nping,b,2\n"), Cause::NoHandler, "stdin:3:");
    assert_eq!(read(typed(&"ping,b,2\n".repeat(50))).unwrap().1.len(), 50);
    assert_clean(typed("row,a,1\nROW,b,-2\n"), 2);
}

#[test]
fn a_skipped_table_is_a_doubt_but_a_title_is_not() {
    for above in [
        "Tag;Betrag\n01.01.2030;1,50\n02.01.2030;2,50\n",
        "who,sum,unit\nann,1,EUR\nbob,2,EUR\neve,3,EUR\n\n",
        "2030-01-01,Shop,1,a\n",
    ] {
        let text = format!("{above}{TABLE}");
        let lines = above.lines().count() as u64;
        assert_doubt(
            files(&[&text]),
            Cause::SkippedTable,
            &format!("`--skip-lines {lines}`"),
        );
        let mut joined = files(&[&text]);
        joined.options.table.skipped_lines = Some(lines);
        assert_clean(joined, 3);
    }
    for title in [
        "Statement,,,\n2030-01-31,,,\n\n",
        "Account,123\nFrom,2030-01-01\nTo,2030-01-31\nAmount,in euros\nBalance,5.25\n",
        "Opening balance,2030-01-01,5\nClosing balance,2030-01-31,7\n",
        "# a,1,2\n# b,1,2\n# c,1,2\n",
    ] {
        assert_clean(files(&[format!("{title}{TABLE}")]), 3);
    }
}

#[test]
fn a_table_that_goes_on_below_the_footer_is_a_doubt() {
    let month = format!("{TABLE}Total,,608.35,\n");
    for rest in [&month, "2030-02-01,Shop,1,a\n"] {
        assert_doubt(
            with_footer(&format!("{month}{rest}"), "Total"),
            Cause::SkippedTable,
            "stdin:6:",
        );
    }
    assert_clean(
        with_footer(&format!("{month}Tax,included,97.13,EUR\n"), "Total"),
        3,
    );
    assert_doubt(
        with_footer(&format!("{month}Later,Shop,97.13,EUR\n"), "Total"),
        Cause::SkippedTable,
        "1 further line that could be data",
    );
    let pairs = |rest: &str| with_footer(&format!("payee,amount\na,1\nTotal,60\n{rest}"), "Total");
    assert_doubt(pairs("b,5\n"), Cause::SkippedTable, "stdin:4:");
    assert_clean(pairs("Average,5\n"), 1);
}

#[test]
fn a_file_must_have_its_footer_once() {
    let shops = "payee,amount\na,5\nTotal Garden Care,7\n";
    assert_doubt(
        with_footer(TABLE, "Total"),
        Cause::CutOff,
        "lacks its `--footer`",
    );
    assert_doubt(
        with_footer(shops, "Total"),
        Cause::CutOff,
        "if line 3 is the footer",
    );
    assert_clean(with_footer(&format!("{shops}b,1\nTotal:,13\n"), "Total"), 3);
    assert_clean(
        with_footer(&format!("{TABLE}Total of 3 rows\n"), "Total"),
        3,
    );
    let twice = format!("{TABLE}Total,,608.35,\nTotal,,0,\n");
    assert_doubt(
        with_footer(&twice, "Total"),
        Cause::SkippedTable,
        "stdin:6:",
    );
}

#[test]
fn rows_above_a_header_are_a_doubt_if_they_fit_it() {
    assert_doubt(
        files(&["ann,5\npayee,amount\nzoe,7\n"]),
        Cause::SkippedTable,
        "move the header",
    );
    assert_clean(
        files(&["Account:,5\nBank,Main Street\n\npayee,amount\nzoe,7\n"]),
        1,
    );
}

#[test]
fn utf8_under_another_encoding_is_a_doubt() {
    let western = |row: &[u8]| {
        let mut files = files(&[[row, b"payee,amount\n", "Café,1\n".as_bytes()].concat()]);
        files.options.encoding = encoding_rs::Encoding::for_label(b"windows-1252");
        files
    };
    assert_doubt(western(b""), Cause::WrongEncoding, "seems to be UTF-8");
    assert_clean(western("\u{feff}".as_bytes()), 1);
    assert_clean(western(b"Relev\xe9\n"), 1);
    let mut renamed = files(&["Empfänger,amount\na,1\n"]);
    renamed.options.encoding = western(b"").options.encoding;
    let columns = &mut renamed.options.fields.columns;
    columns.push(("payee".to_owned(), "Empfänger".to_owned()));
    let refusal = Parser::open(renamed, whose()).err().unwrap();
    assert_has(&refusal.to_string(), "seems to be UTF-8");
}

#[test]
fn each_file_must_have_each_key_that_is_not_rare() {
    let sales = |is_rare: bool| {
        let mut files = files(&[r#"{"fee": 1}"#, r#"{"charge": 1}"#]);
        files.options.message = Some("Sale".to_owned());
        let rare = (Some("fee".to_owned()), pasc_traces::spelling::Setting::Rare);
        files
            .options
            .fields
            .settings
            .extend(is_rare.then_some(rare));
        files
    };
    assert_doubt(sales(false), Cause::AbsentKey, "`--rare Sale.fee`");
    assert_clean(sales(true), 2);
}

#[test]
fn a_blank_file_is_a_doubt_but_one_without_records_is_not() {
    for empty in [Vec::new(), gzip(""), "\n".into(), "\u{feff} \r\n".into()] {
        assert_doubt(files(&[empty]), Cause::EmptyFile, "stdin");
    }
    assert_clean(files(&["payee,amount\n", "payee,amount\n", "[]", "[]"]), 0);
}

#[test]
fn a_log_that_ends_inside_a_request_is_a_doubt() {
    let log = |end: &str| {
        let request = r#"192.0.2.7 - - [31/Jan/2030:08:00:00 +0100] "GET / HTTP/1.1" 200 5"#;
        let mut files = files(&[format!("{request}{end}")]);
        files.options.message = Some("Request".to_owned());
        files.options.text = Some(Text::AccessLog);
        files
    };
    assert_doubt(log(""), Cause::CutOff, "stdin:1:");
    assert_clean(log("\n"), 1);
    assert_clean(log(r#" "-" "tool""#), 1);
}

#[test]
fn text_after_a_closing_quote_is_a_doubt() {
    let with = |payee: &str| files(&[format!("{TABLE}2030-01-05,{payee},7,d\n")]);
    for (payee, advice) in [
        (r#""Best" coffee"#, "--no-quotes"),
        (r#""a "big" lamp""#, "--no-quotes"),
        (r#""a \"big\" lamp""#, "--backslash-escapes"),
    ] {
        assert_doubt(with(payee), Cause::BrokenQuotes, advice);
    }
    for payee in ["5\" nail", "\t\"Shop\" \t", r#""C:\""#] {
        assert_clean(with(payee), 4);
    }
}

#[test]
fn a_cell_that_swallows_rows_is_a_doubt_but_an_address_is_not() {
    let with = |payee: &str| files(&[format!("{TABLE}2030-01-05,\"{payee}\",7,d\n")]);
    for payee in [
        "5 nail,1,x\n2030-01-06,pipe 7",
        "5 nail,1,x\n2030-01-06,Shop,2,y\n\n2030-01-07,pipe 7",
        "\n2030-01-06,Shop,2,y\n",
    ] {
        assert_doubt(with(payee), Cause::RowsInCell, "stdin:5:");
    }
    for payee in [
        "Ann\n12, Main Street",
        "Ann,Bob,Cy\nRome,Italy",
        "Dear Ann,\none, 2, 3, four\nBob",
    ] {
        assert_clean(with(payee), 4);
    }
}

#[test]
fn a_long_row_among_short_ones_is_a_doubt_unless_all_end_with_a_delimiter() {
    let uneven = |rows: &str| {
        let mut files = files(&[format!("payee,amount,note\n{rows}")]);
        files.options.table.has_short_rows = true;
        files
    };
    assert_doubt(uneven("a,1,250.00,\nb,2\n"), Cause::LongRow, "stdin:2:");
    assert_doubt(uneven("b,2,\na,1,250.00,\n"), Cause::LongRow, "stdin:3:");
    assert_clean(uneven("a,1,x,\nb,2,\nc,3,y,\n"), 3);
    assert_clean(uneven("a,1\nb,2,x\nc,3,\n"), 3);
}

#[test]
fn long_rows_are_a_doubt_if_each_may_have_a_split_value() {
    let table = |rows: &str| files(&[format!("payee,amount,note\n{rows}")]);
    for rows in [
        "Bob,1,250.00,\n",
        "Bob,-12,50,\n",
        "Bob,12,5,\nAnn,3,10,\nCy,1,250.00,\n",
        "\"Bob\",1,250.00,\r\n",
    ] {
        let mut short = table(rows);
        short.options.table.has_short_rows = true;
        assert_doubt(table(rows), Cause::LongRow, "stdin:2:");
        assert_doubt(short, Cause::LongRow, "stdin:2:");
    }
    for text in [
        "amount,payee,note\n5,Smith, Ann,\n",
        "amount;payee;note\n5;rent; May;\n",
        "amount,payee,note\n5,Smith,Ann,\n6,Bob,\n7,Cy,\n",
        "payee,amount,fee,note\nBob,5,$1,250,\n",
        "payee,amount,fee,note\nBob,5,12,50 EUR,\n",
    ] {
        assert_doubt(files(&[text]), Cause::LongRow, "stdin:2:");
    }
    let mut short = table("Bob,1,250.00,\nAnn,5.00,\n");
    short.options.table.has_short_rows = true;
    assert_doubt(short, Cause::LongRow, "stdin:2:");
}

#[test]
fn a_delimiter_at_the_end_of_every_row_is_no_doubt() {
    for (text, records) in [
        ("payee,amount,note\nBob,1,x,\n", 1),
        ("payee,amount,note\nBob,1.50,250,\n", 1),
        ("payee,amount,note\nBob,1,\"250\",\n", 1),
        ("payee,amount,note\n\"Smith, Ann\",1,,\n", 1),
        ("payee,amount,note\nBob,1,250,\nAnn,2,x,\n", 2),
        ("payee;amount;note\nBob;1;250;\n", 1),
        ("day,amount,payee\n2030-01-02,250,Bob,\n", 1),
        ("payee,amount,note\nA85,250,x,\n", 1),
        ("payee, amount, note\nBob, 1, rent,\n", 1),
        // The amount cannot be empty, so no value has moved into its column.
        ("payee,count,amount\nBob,1,250.00,\n", 1),
    ] {
        assert_clean(files(&[text]), records);
    }
}

#[test]
fn two_spellings_that_differ_in_a_sign_are_a_doubt() {
    let bonds = |contents: &[&str]| {
        let mut files = files(contents);
        files.options.message = Some("Bond".to_owned());
        files
    };
    let grades = bonds(&["grade,pm10\nA+,1\nA-,1\n"]);
    assert_doubt(
        grades,
        Cause::AmbiguousName,
        "`A+` and `A-` were read as `A`",
    );
    let keys = bonds(&[r#"{"grade":"A","pm10":1}{"pm1_0":2}"#]);
    assert_doubt(keys, Cause::AmbiguousName, "`pm10` and `pm1_0`");
    let mut types = files(&["kind,payee,amount\nrow,a,1\nrow-,b,1\n"]);
    types.options.message = None;
    types.options.type_field = Some("kind".to_owned());
    assert_doubt(types, Cause::AmbiguousName, "`row` and `row-`");

    assert_clean(bonds(&["grade,pm10\nnot rated,1\nNOT_RATED,1\n"]), 2);
    assert_clean(bonds(&["grade,pm1_0,pm10\nA,1,2\n"]), 1);
    assert_clean(
        bonds(&[r#"{"grade":"A","pm10":1}"#, r#"{"grade":"A","PM 1.0":2}"#]),
        2,
    );
}

#[test]
fn a_parser_tells_its_files_and_their_digests() {
    let mut single = files(&[gzip("[]")]);
    single.takes_digests = true;
    let (mut parser, _) = read(single).unwrap();
    assert!(parser.step() == Ok(Step::End));
    let [file] = parser.finished_files() else {
        panic!("expected one file")
    };
    assert_eq!(
        json::hex(&file.digest.unwrap()),
        "4f53cda18c2baa0c0354bb5f9a3ecbe5ed12ab4d8e11ba873c2f11161202b945"
    );
    assert_eq!((file.records, parser.file_index()), (0, 0));

    let (parser, _) = read(files(&[TABLE, "payee,amount\na,1\n"])).unwrap();
    assert_eq!(
        (parser.finished_files()[1].records, parser.file_index()),
        (1, 1)
    );
}

#[test]
fn the_name_of_a_file_does_not_depend_on_the_working_directory() {
    let [inside, outside] = ["", "../job"].map(|folder| {
        let mut files = files(&["amount,x\nbad,1\n"]);
        files.folder = folder.into();
        files.paths = [files.folder.join("in/a.csv")].into();
        files.options.malformed_as = Some("Order".to_owned());
        files.options.fields.columns = vec![("payee".to_owned(), "@file".to_owned())];
        let mut parser = Parser::open(files, whose()).unwrap();
        let step = parser.step().unwrap();
        assert!(parser.is_malformed());
        step
    });
    assert!(inside == outside);
}

#[test]
fn a_missing_column_or_a_misspelt_key_is_a_doubt() {
    let orders = |contents: &[&str]| {
        let mut files = files(contents);
        files.options.message = Some("Order".to_owned());
        files
    };
    let whole = "payee,discount,line2,updated_at\na,,,\n";
    assert_doubt(
        orders(&[whole, &whole.replace("discount", "rebate")]),
        Cause::MissingField,
        "no column for `Order.discount`",
    );
    let misspelt = r#"{"payee": "a", "line2": "", "updated_at": ""} {"payee": "a", "Discuont": 1}"#;
    assert_doubt(
        orders(&[misspelt]),
        Cause::MissingField,
        "`--column Order.discount=Discuont`",
    );
    let mut plural = files(&[r#"{"fees": 3}"#]);
    plural.options.message = Some("Sale".to_owned());
    assert_doubt(plural, Cause::MissingField, "`--column Sale.fee=fees`");
    assert_clean(orders(&[whole, "payee\n"]), 1);
    assert_clean(
        orders(&[&format!(r#"{misspelt} {{"payee": "a", "discount": 1}}"#)]),
        3,
    );
    assert_doubt(
        orders(&[r#"{"payee": "a", "line1": "", "created_at": "", "discount_code": ""}"#]),
        Cause::AbsentKey,
        "no record had `Order.discount`, `Order.line2`, `Order.updated_at`",
    );
}

fn stamped(texts: &[&str], is_csv: bool, exit_code: u8) -> String {
    let mut stamper = Stamper::new(is_csv.then_some(b','));
    let mut out = Vec::new();
    for text in texts {
        stamper.push(text.as_bytes(), &mut out);
    }
    stamper.close(exit_code, &mut out);
    String::from_utf8(out).unwrap()
}

#[test]
fn intact_checks_are_stripped() {
    let long = format!("\"{}\",1\n", "a\"\"\n".repeat(500));
    assert_clean(
        files(&[stamped(&["payee,amount\n", &long, &long], true, 0)]),
        2,
    );
    assert_clean(files(&[stamped(&[], true, 0), stamped(&[], false, 0)]), 0);
    let mut wrapped = files(&[stamped(
        &["{\"rows\": [{\"payee\": \"a\", \"amount\": 1}]}\n"],
        false,
        0,
    )]);
    wrapped.options.records = Some("rows".to_owned());
    assert_clean(wrapped, 1);

    for (text, is_csv) in [("amount\n1\n", true), ("{\"amount\": 1}\n", false)] {
        let [plain, checked] = [text, &stamped(&[text], is_csv, 0)].map(|content| {
            let mut files = files(&[content]);
            files.options.fields.columns = vec![("payee".to_owned(), "@text".to_owned())];
            Parser::open(files, whose()).unwrap().step().unwrap()
        });
        assert!(plain == checked, "{text}");
    }
}

#[test]
fn checks_that_are_no_longer_last_are_a_doubt() {
    for text in [
        "payee,amount,pasc_check,note\na,1,2:00000000,x\n",
        "pasc_check,payee,amount\n2:00000000,a,1\n",
        "{\"amount\": 1, \"pasc_check\": \"1:00000000\", \"payee\": \"a\"}\n",
    ] {
        assert_doubt(files(&[text]), Cause::WrongChecksum, "line 1");
    }
}

#[test]
fn a_changed_or_cut_off_file_with_checks_is_a_doubt() {
    let object = "{\"payee\": \"a\", \"amount\": 1}\n";
    for (texts, is_csv) in [
        (["payee,amount\na,1\n", "b,2\n"], true),
        ([object; 2], false),
    ] {
        let text = stamped(&texts, is_csv, 0);
        assert_clean(files(&[gzip(&text)]), 2);
        assert_doubt(
            files(&[stamped(&texts, is_csv, 3)]),
            Cause::WrongChecksum,
            "exit code 3",
        );
        assert_doubt(
            files(&[text.replace('\n', "\r\n")]),
            Cause::WrongChecksum,
            "line endings",
        );
        for end in text.find('\n').unwrap()..text.len() {
            assert_doubt(files(&[&text[..end]]), Cause::WrongChecksum, "line");
        }
        for bit in 0..8 * text.len() {
            let mut flipped = text.clone().into_bytes();
            flipped[bit / 8] ^= 1 << (bit % 8);
            if let Some((_, doubts)) = read(files(&[flipped])) {
                assert!(
                    doubts
                        .iter()
                        .any(|doubt| doubt.cause == Cause::WrongChecksum),
                    "bit {bit} of {text}"
                );
            }
        }
    }
}
