//! What holds without any option: pipelines, recordings, rights, and what may be replaced.

use super::*;
use crate::common::{command, executable};
use std::fs::{self, Permissions};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

const FEES: &str = r#"message Pay { cents: int }
message Bonus {}
message Total { total: int }
state { total: int = 0 }
timer fee
on Pay(m) { total += m.cents; if m.cents == 5 { set fee in 1s; send self, Bonus {} } }
on Bonus { total += 100 }
on timer fee { total -= 1 }
on end { send "report", Total { total } }
"#;

fn pay(at: &str, cents: i64) -> String {
    format!(r#"{{"at": "{at}", "from": "ann", "type": "Pay", "body": {{"cents": {cents}}}}}"#)
        + "\n"
}

impl Desk {
    /// `$PASC` is the command.
    fn shell(&self, line: &str) -> Ran {
        let mut shell = Command::new("sh");
        shell.args(["-c", line]).env("PASC", executable());
        Ran::of(shell.current_dir(&self.0).output().unwrap())
    }

    fn mode(&self, name: &str) -> u32 {
        self.0.join(name).metadata().unwrap().permissions().mode() & 0o777
    }

    fn set_mode(&self, name: &str, mode: u32) {
        fs::set_permissions(self.0.join(name), Permissions::from_mode(mode)).unwrap();
    }
}

#[test]
fn each_timer_and_message_to_self_runs_once_whether_or_not_the_trace_has_it() {
    let desk = Desk::new("job_recording", FEES);
    let bonus = r#"{"from": "main", "type": "Bonus"}"#.to_owned() + "\n";
    let timer = "{\"at\": \"2m\", \"timer\": \"fee\"}\n";
    let [first, last] = [pay("1s", 5), pay("1m", 7)];
    for lines in [
        format!("{first}{last}"),
        format!("{first}{last}{bonus}"),
        format!("{first}{bonus}{last}{timer}"),
    ] {
        desk.write("in.jsonl", &lines);
        assert_has(
            &desk.must("run main.pasc --trace in.jsonl").out,
            "\"total\": 111}",
        );
    }
    let piped = "cat in.jsonl | $PASC run main.pasc --trace -";
    assert_has(&desk.shell(piped).err, "add `--timers trace`");
    assert_has(
        &desk.shell(&format!("{piped} --timers trace")).out,
        "\"total\": 111}",
    );
    desk.write("in.jsonl", format!("{first}{last}{timer}"));
    desk.fails(
        "run main.pasc --trace in.jsonl",
        1,
        &["`--allow undelivered`"],
    );
}

#[test]
fn a_damaged_or_repeated_record_fails_a_run_that_adds_inputs() {
    let desk = Desk::new("job_damaged_record", FEES);
    let first = pay("1s", 5).replace("{\"at", "{\"ordinal\": 1, \"at");
    desk.write("twice.jsonl", first.repeat(2));
    desk.fails(
        "run main.pasc --trace twice.jsonl",
        5,
        &["twice.jsonl:2: refused"],
    );
    desk.write("in.jsonl", first + &pay("1m", 7));
    desk.must("trace convert main.pasc in.jsonl in.frames");
    let mut bytes = fs::read(desk.0.join("in.frames")).unwrap();
    *bytes.iter_mut().nth_back(5).unwrap() ^= 1;
    desk.write("in.frames", bytes);
    assert_eq!(
        desk.fails("run main.pasc --trace in.frames", 5, &["record 2"])
            .out,
        ""
    );
}

const COPY: &str = "$PASC run copy.pasc --trace rows.csv --as Pay --output";
const SUM: &str = "$PASC run main.pasc --trace - --skip-malformed";

fn assert_failure_travels(desk: &Desk, pipeline: &str) {
    desk.write(
        "copy.pasc",
        "message Pay { cents: int }\non Pay(m) { reply m }\n",
    );
    desk.write("rows.csv", "who,cents\nann,1\nbob,2\n");
    assert_has(&desk.shell(pipeline).out, "\"total\": 3}");
    desk.write("rows.csv", "who,cents\nann,1\nbob,x\n");
    let ran = desk.shell(pipeline);
    assert_eq!((ran.code, &*ran.out), (5, ""), "{pipeline}");
    assert_has(&ran.err, "the run of pasc that wrote it has failed");
}

#[test]
#[ignore = "second tier: needs gzip"]
fn a_run_that_reads_a_failed_one_through_gzip_fails_too() {
    let desk = Desk::new("job_gzip_pipeline", FEES);
    assert_failure_travels(&desk, &format!("{COPY} csv | gzip | {SUM} --as Pay"));
}

#[test]
fn a_run_that_reads_a_failed_one_fails_too() {
    let desk = Desk::new("job_pipeline", FEES);
    for pipeline in [
        format!("{COPY} bodies | {SUM} --as Pay"),
        format!("{COPY} csv >saved; {SUM} --as Pay <saved"),
        format!("$PASC trace convert main.pasc rows.csv - --as Pay | {SUM}"),
    ] {
        assert_failure_travels(&desk, &pipeline);
    }
    let unread = desk.shell(&format!(
        "$PASC trace convert missing.pasc rows.csv - | {SUM}"
    ));
    assert_eq!(unread.code, 5);
}

#[test]
fn money_dates_and_durations_have_one_form_in_each_field() {
    let fields = "net: Decimal, due: Date, took: duration, spans: map<int, (duration, duration)>";
    let program = format!(
        "use std.decimal\nuse std.date\nmessage Row {{ {fields} }}\non Row(m) {{ reply m }}\n"
    );
    let desk = Desk::new("job_forms", &program);
    let row = |took: &str, at: &str| {
        format!(
            r#"{{"net": 12.05, "due": "2030-01-31", "took": "{took}", "spans": {{"1": ["{took}", "{at}"]}}}}"#
        ) + "\n"
    };
    let rows = row("30d", "2030-01-31T00:00:00Z") + &row("400d", "1970-01-02T00:00:00Z");
    desk.write("rows.json", &rows);
    let run = "run main.pasc --trace rows.json --as Row";
    assert_eq!(desk.must(&format!("{run} --output bodies")).out, rows);
    assert_has(
        &desk.must(run).out,
        r#"{"net": "12.05", "due": "2030-01-31","#,
    );
}

#[test]
fn text_that_looks_like_a_formula_is_read_back_as_it_was() {
    let desk = Desk::new(
        "job_formulas",
        "message Row { name: text }\non Row(m) { reply m }\n",
    );
    let rows = String::from_iter(
        ["+north", "'+north", "''=1", "'tis", "-5"]
            .map(|name| format!("{{\"name\": \"{name}\"}}\n")),
    );
    desk.write("rows.json", &rows);
    for (writing, reading) in [
        ("--checksums", ""),
        ("--checksums --no-escape", ""),
        ("", "--unescape"),
    ] {
        let table = desk.must(&format!(
            "run main.pasc --trace rows.json --as Row --output csv {writing}"
        ));
        desk.write("rows.csv", table.out);
        let again = desk.must(&format!(
            "run main.pasc --trace rows.csv --as Row --output bodies {reading}"
        ));
        assert_eq!(again.out, rows, "{writing}");
    }
}

#[test]
fn a_cell_in_an_error_stays_text() {
    let desk = Desk::new(
        "job_controls",
        "message Row { who: text }\non Row(m) { assert m.who == \"\", m.who }\n",
    );
    desk.write("rows.csv", "who,n\n\"\x1b[2J\u{9b}\nwrote sum.csv\",0\n");
    let said = desk
        .fails(
            "run main.pasc --trace rows.csv --as Row",
            3,
            &["\\nwrote sum.csv"],
        )
        .err;
    assert!(
        !said.contains(['\x1b', '\u{9b}']) && !said.contains("\nwrote"),
        "{said:?}"
    );
}

#[test]
fn new_files_are_no_more_readable_than_the_inputs() {
    let outputs = "[output.Total]\nfile = 'totals-{run}.csv'\n";
    let settings = format!(
        "state = 'main.state'\n{}{outputs}",
        INPUT.replace("pay.csv", "pay*.csv")
    );
    for (input, first) in [(0o644, 0o644), (0o640, 0o640), (0o600, 0o600)] {
        let desk = Desk::job("rights", SUMS, &settings);
        desk.write("pay1.csv", PAYMENTS);
        desk.set_mode("pay1.csv", input);
        ["main.pasc", "pasc.toml"]
            .iter()
            .for_each(|name| desk.set_mode(name, 0o644));
        assert_eq!(desk.shell("umask 022; $PASC run --new-state").code, 0);
        assert_eq!(
            [desk.mode("totals-0001.csv"), desk.mode("main.state")],
            [first, 0o600]
        );

        // A state may be shared with a group, but not with everybody.
        desk.set_mode("totals-0001.csv", 0o660);
        desk.set_mode("main.state", input);
        desk.write("pay2.csv", "who,amount\neve,1\n");
        desk.must("run");
        let kept = if input == 0o644 { 0o600 } else { input };
        let modes = ["totals-0002.csv", "main.state", "main.history/000002.json"]
            .map(|name| desk.mode(name));
        assert_eq!(modes, [0o660, kept, kept]);
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "second tier: needs access lists and a second user"]
fn a_replaced_result_keeps_its_access_list() {
    use rustix::fs::{XattrFlags, getxattr, setxattr};
    const NAME: &str = "system.posix_acl_access";
    let desk = Desk::sums("access_list");
    desk.must("run");
    // The owner, one other user, the group, the mask and the others: each has a tag, its rights and an id.
    let entries = [
        (1u16, 6u16, !0u32),
        (2, 4, 1234),
        (4, 0, !0),
        (16, 4, !0),
        (32, 0, !0),
    ];
    let mut list = 2u32.to_le_bytes().to_vec();
    for (tag, rights, id) in entries {
        list.extend([tag, rights].map(u16::to_le_bytes).concat());
        list.extend(id.to_le_bytes());
    }
    let result = desk.0.join("totals.csv");
    if setxattr(&result, NAME, &list, XattrFlags::empty()).is_err() {
        return crate::common::skip("this file system has no access lists");
    }
    desk.must("run");
    let mut kept = [0; 100];
    let length = getxattr(&result, NAME, &mut kept).unwrap();
    assert_eq!(kept[..length], list);
}

#[test]
fn nothing_is_delivered_if_one_file_cannot_be_replaced() {
    let desk = Desk::sums("read_only");
    desk.must("run");
    desk.write("pay.csv", "who,amount\neve,1\n");
    desk.set_mode("out/count.jsonl", 0o444);
    desk.fails(
        "run --replace",
        5,
        &["count.jsonl: cannot be written: it is read-only"],
    );
    assert_eq!(desk.text("totals.csv"), TOTALS);
    desk.assert_no_draft();

    desk.set_mode("out/count.jsonl", 0o644);
    desk.set_mode("out", 0o300);
    let can_list_all = desk.0.join("out").read_dir().is_ok();
    let ran = desk.pasc("run");
    desk.set_mode("out", 0o755);
    assert_eq!(
        (ran.code == 0, desk.text("totals.csv") != TOTALS),
        (can_list_all, can_list_all)
    );
}

#[test]
fn only_replace_erases_notes_in_a_result_and_not_even_that_a_trace() {
    let desk = Desk::sums("notes");
    desk.write("totals.csv", "who,amount,note\nann,1,paid\n");
    desk.fails("run", 2, &["`--replace`"]);
    desk.must("run --replace");
    assert_eq!(desk.text("totals.csv"), TOTALS);
    desk.write("out/count.jsonl", pay("1s", 1));
    desk.fails("run --replace", 2, &["would be overwritten"]);
}

#[test]
fn a_job_with_a_state_waits_for_a_pipe_that_does_not_block() {
    let settings = format!(
        "state = 'main.state'\n{}{OUTPUTS}",
        INPUT.replace("pay.csv", "-")
    );
    let desk = Desk::job("slow_pipe", SUMS, &settings);
    let (mut writer, reader) = std::os::unix::net::UnixStream::pair().unwrap();
    reader.set_nonblocking(true).unwrap();
    let mut run = command(&["run", "--new-state"]);
    run.current_dir(&desk.0)
        .stdin(std::os::fd::OwnedFd::from(reader));
    let job = run.stderr(Stdio::piped()).spawn().unwrap();
    for line in PAYMENTS.split_inclusive('\n') {
        std::thread::sleep(std::time::Duration::from_millis(200));
        writer.write_all(line.as_bytes()).unwrap();
    }
    drop(writer);
    let ran = Ran::of(job.wait_with_output().unwrap());
    assert_eq!(
        (ran.code, desk.text("totals.csv")),
        (0, TOTALS.to_owned()),
        "{}",
        ran.err
    );
}

#[test]
fn exports_that_keep_arriving_are_no_corruption() {
    let desk = Desk::job("arriving", SUMS, &INPUT.replace("pay.csv", "day*.csv"));
    let arrive = |number: u32| {
        desk.write("incoming", format!("who,amount\nann,{number}\n"));
        fs::rename(
            desk.0.join("incoming"),
            desk.0.join(format!("day{number}.csv")),
        )
        .unwrap();
    };
    arrive(0);
    std::thread::scope(|scope| {
        let runs = scope.spawn(|| [(); 3].map(|()| desk.pasc("run")));
        for number in (1..1000).take_while(|_| !runs.is_finished()) {
            arrive(number);
            std::thread::sleep(std::time::Duration::from_micros(200));
        }
        for ran in runs.join().unwrap() {
            assert!(
                ran.code == 0 || ran.err.contains("files keep arriving"),
                "{}",
                ran.err
            );
        }
    });
}

#[test]
#[cfg(target_os = "linux")]
fn a_job_reads_a_locked_file_only_through_the_descriptor_with_the_lock() {
    // Like a Windows share, this library lets no other descriptor read a file that has an exclusive lock.
    const SHARE: &str = "#include <errno.h>\n#include <sys/file.h>\n#include <sys/syscall.h>\n#include <unistd.h>\n\
        ssize_t read(int fd, void *to, size_t bytes) {\n\
          if (flock(fd, LOCK_EX | LOCK_NB) && errno == EWOULDBLOCK) { errno = EACCES; return -1; }\n\
          flock(fd, LOCK_UN);\n\
          return syscall(SYS_read, fd, to, bytes);\n\
        }\n";
    let desk = Desk::job(
        "share",
        SUMS,
        &format!("state = 'main.state'\n{INPUT}{OUTPUTS}"),
    );
    desk.write("pay.csv", PAYMENTS);
    desk.write("share.c", SHARE);
    let ran = desk.shell(
        "cc -shared -fPIC share.c -o share.so && LD_PRELOAD=$PWD/share.so $PASC run --new-state",
    );
    assert_eq!(
        (ran.code, desk.text("totals.csv")),
        (0, TOTALS.to_owned()),
        "{}",
        ran.err
    );
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "second tier: needs bash and gzip"]
fn a_binary_that_has_changed_since_its_first_start_or_its_packaging_is_refused() {
    let desk = Desk::new("job_binary", "");
    let image = fs::read(executable()).unwrap();
    let rule = b"year % 4 == 0";
    let at = memchr::memmem::find(&image, rule).unwrap() + 7;
    let flip = format!("printf 5 | dd of=pasc bs=1 seek={at} conv=notrunc 2>/dev/null");
    let stamp = crate::common::root().join("packaging/stamp");
    for (before, since) in [
        ("./pasc --version".to_owned(), "its first start"),
        (format!("{} pasc", stamp.display()), "it was packaged"),
    ] {
        let start = "export XDG_CACHE_HOME=$PWD/cache; cp $PASC pasc";
        assert_eq!(
            desk.shell(&format!("{start}; {before} && ./pasc check"))
                .code,
            0
        );
        let ran = desk.shell(&format!(
            "export XDG_CACHE_HOME=$PWD/cache; {flip}; ./pasc check"
        ));
        assert_eq!(ran.code, 4, "{}", ran.err);
        assert_has(&ran.err, &format!("has changed since {since}"));
    }
    desk.remove("pasc");
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn damaged_formatting_cannot_pass_for_a_first_start() {
    use object::{Object, ObjectSection, ObjectSymbol};
    // `xor eax, eax` and `ret`: the function succeeds, and writes nothing.
    const NOTHING: [u8; 3] = [0x31, 0xc0, 0xc3];
    let image = fs::read(executable()).unwrap();
    let elf = object::File::parse(&*image).unwrap();
    let shows_u64 =
        |name: &str| name.contains("4core3fmt3num3impy") && name.ends_with("7Display3fmt");
    let mut symbols = elf.symbols();
    let function = symbols.find(|it| it.name().is_ok_and(shows_u64)).unwrap();
    let code = elf.section_by_name(".text").unwrap();
    let at = function.address() - code.address() + code.file_range().unwrap().0;

    let desk = Desk::new("job_binary_formatting", "");
    let start = "XDG_CACHE_HOME=$PWD/cache ./pasc --version";
    assert_eq!(desk.shell(&format!("cp $PASC pasc; {start}")).code, 0);
    desk.write("nothing", NOTHING);
    let damage = format!("dd if=nothing of=pasc bs=1 seek={at} conv=notrunc");
    assert_eq!(desk.shell(&format!("{damage} && {start}")).code, 4);
    desk.remove("pasc");
}

#[test]
fn a_new_project_holds_no_value_of_its_sample() {
    let desk = Desk::new("job_private_sample", "");
    desk.write(
        "pay.csv",
        "who,salary,since\nsecret-ann,987654,2031-07-09\nsecret-bob,987655,2031-07-10\n",
    );
    desk.must("new books --sample pay.csv");
    let project = Desk(desk.0.join("books"));
    project.must("test --accept");
    for entry in project.0.read_dir().unwrap() {
        let text = fs::read_to_string(entry.unwrap().path()).unwrap();
        assert!(
            ["secret", "98765", "2031"]
                .iter()
                .all(|value| !text.contains(value)),
            "{text}"
        );
    }
    for pattern in ["*.state", "*.history/", "/*.csv", "/results/"] {
        assert!(
            project
                .text(".gitignore")
                .lines()
                .any(|line| line == pattern)
        );
    }
}

#[test]
fn an_empty_pipe_replaces_no_result() {
    let job = "[input.pay]\nfile = '-'\n[output.Total]\nfile = 'totals.csv'\n";
    let desk = Desk::job("empty_pipe", SUMS, job);
    desk.write("totals.csv", TOTALS);
    let ran = desk.shell("false | $PASC run");
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert_eq!(desk.text("totals.csv"), TOTALS);
    assert_eq!(desk.shell("$PASC run </dev/null").code, 0);
}

#[test]
fn a_private_folder_of_inputs_makes_only_the_results_outside_it_private() {
    let desk = Desk::sums("private_folder");
    let rights = |steps: &str| {
        desk.shell(&format!(
            "umask 022; {steps}; stat -c %a totals.csv; rm totals.csv"
        ))
        .out
    };
    assert_has(&rights("chmod 700 .; $PASC run"), "644");
    let hidden = "mkdir -m 700 own; mv pay.csv own; $PASC run --trace own/pay.csv";
    assert_has(&rights(hidden), "600");
}

#[test]
fn the_name_in_a_footer_stays_out_of_a_new_project() {
    let desk = Desk::new("job_footer_name", "");
    desk.write(
        "b.csv",
        "day,amount\n2030-01-01,5.5\n2030-01-02,6.25\n2030-01-03,1.25\nTotal for Ann Smith,13.00\n",
    );
    desk.must("new books --sample b.csv");
    assert_has(&desk.text("books/pasc.toml"), "footer = \"Total\"");
    assert_eq!(desk.shell("grep -r Ann books").out, "");
}

#[test]
fn explored_decimals_and_dates_exist() {
    let program = "use std.date\nuse std.decimal\nmessage Row { day: Date, amount: Decimal }\nstate { last: Decimal = 0 }\n\
                   on Row(m) { last = m.amount / 2; reply m }\ninvariant \"any\" { last == last }\n";
    let desk = Desk::new("job_explored_values", program);
    desk.must("explore main.pasc");
    desk.must("trace generate main.pasc made.jsonl");
    desk.must("run main.pasc --trace made.jsonl");
}

#[test]
fn a_test_of_an_earlier_release_says_how_it_passes_again() {
    let desk = Desk::new("job_earlier_test", FEES);
    desk.write("trace.jsonl", pay("1s", 5) + &pay("1m", 7));
    let save = "run main.pasc --trace trace.jsonl --expect expected.jsonl --accept";
    desk.must(&format!("{save} --timers trace --allow undelivered"));
    let saved = desk.text("expected.jsonl");
    let lines = saved.split_once('\n').unwrap().1;
    desk.write(
        "expected.jsonl",
        format!("{{\"format\": 3, \"options\": []}}\n{lines}"),
    );
    desk.fails("test", 1, &["with `--timers trace`"]);
    desk.write(
        "expected.jsonl",
        saved.replace("\"--allow=undelivered\"", "\"--seed=0\""),
    );
    let advice = format!("{save} --allow undelivered");
    desk.fails("test", 1, &[&format!("`pasc {advice}`")]);
    desk.must(&advice);
    desk.must("test");
}
