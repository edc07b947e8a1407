//! Bank statements in CAMT or OFX. Both give records with the same keys, and with a negative amount for a debit.

use super::tree::{Tree, write_key};
use super::walker::{Element, Step, unfit};
use pasc_traces::json::quote;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_traces::spelling::cited;
use std::io;

/// The key with everything that the bank has written about an entry.
pub const ENTRY: &str = "entry";
/// The keys whose values are text, whatever they look like.
pub const TEXTS: [&str; 8] = [
    "account",
    "id",
    "currency",
    "party",
    "party_account",
    "memo",
    "reference",
    "kind",
];

/// The top elements of CAMT.053, 052 and 054. Each holds one statement element per account.
const MESSAGES: [&str; 3] = ["BkToCstmrStmt", "BkToCstmrAcctRpt", "BkToCstmrDbtCdtNtfctn"];
const CAMT_STATEMENTS: [&str; 3] = ["Stmt", "Rpt", "Ntfctn"];
const OFX_STATEMENTS: [&str; 3] = ["STMTRS", "CCSTMTRS", "INVSTMTRS"];
const OFX_ACCOUNTS: [&str; 3] = ["BANKACCTFROM", "CCACCTFROM", "INVACCTFROM"];
/// In a broker's list of transactions, every element except these is a trade.
const NO_TRADES: [&str; 4] = ["DTSTART", "DTEND", "INVBANKTRAN", "STMTTRN"];

/// The account and currency that apply to the following entries.
#[derive(Default)]
pub(super) struct Statement {
    pub(super) has_begun: bool,
    is_ofx: bool,
    account: String,
    currency: String,
}

/// One entry, with its values in the order of [`TEXTS`].
struct Entry<'t> {
    texts: [String; 8],
    dates: [&'t str; 2],
    amount: String,
    is_booked: bool,
}

fn is(element: &Element, names: &[&str]) -> bool {
    // The first version of CAMT has its number in some names.
    let own = element.name.trim_end_matches("V01");
    names.iter().any(|name| own.eq_ignore_ascii_case(name))
}

pub(super) fn starts_message(path: &[Element]) -> bool {
    matches!(path, [root] if is(root, &["OFX"]))
        || matches!(path, [.., last] if is(last, &MESSAGES))
}

impl Statement {
    /// Handles a step between entries. Returns true if the step starts an entry.
    pub(super) fn take(&mut self, step: Step, path: &[Element], is_ofx: bool) -> io::Result<bool> {
        let Some((last, above)) = path.split_last() else {
            return Ok(false);
        };
        let is_below = |names: &[&str]| above.iter().any(|it| is(it, names));
        let text = last.text.trim_ascii();
        match (step, is_ofx, above) {
            (Step::Start, true, _) if is(last, &["STMTTRN"]) => {
                self.begin_if(!self.has_begun, is_ofx);
                return Ok(true);
            }
            (Step::Start, true, [.., list])
                if is(list, &["INVTRANLIST"]) && !is(last, &NO_TRADES) =>
            {
                return Err(unfit(phrase!(
                    "this statement has trades, which are no entries of a bank account; read each kind as plain XML, as with {}",
                    setting("records", &last.name)
                )));
            }
            (Step::Start, true, _) => self.begin_if(is(last, &OFX_STATEMENTS), is_ofx),
            (Step::Start, false, [.., parent]) if is(parent, &MESSAGES) => {
                self.begin_if(is(last, &CAMT_STATEMENTS), is_ofx)
            }
            (Step::Start, false, [.., parent]) => {
                return Ok(self.has_begun && is(parent, &CAMT_STATEMENTS) && is(last, &["Ntry"]));
            }
            (_, true, _) if is(last, &["SEVERITY"]) && text.eq_ignore_ascii_case("ERROR") => {
                return Err(unfit(
                    "the bank reports an error in this file; download it again",
                ));
            }
            (_, true, _) if is(last, &["CURDEF"]) => text.clone_into(&mut self.currency),
            (_, true, _) if is(last, &["ACCTID"]) && is_below(&OFX_ACCOUNTS) => {
                text.clone_into(&mut self.account)
            }
            (_, false, [.., account, id] | [.., account, id, _])
                if is(account, &["Acct"]) && is(id, &["Id"]) && is(last, &["IBAN", "Id"]) =>
            {
                text.clone_into(&mut self.account);
            }
            _ => {}
        }
        Ok(false)
    }

    fn begin_if(&mut self, is_new: bool, is_ofx: bool) {
        if is_new {
            *self = Statement {
                has_begun: true,
                is_ofx,
                ..Statement::default()
            };
        }
    }

    pub(super) fn write_entry(&self, tree: &Tree, out: &mut String) -> Result<(), Phrase> {
        let entry = if self.is_ofx {
            self.of_ofx(tree)
        } else {
            self.of_camt(tree)
        }?;
        out.push('{');
        for (key, written) in ["date", "value_date"].into_iter().zip(entry.dates) {
            write_key(&[key], out);
            match written {
                "" => out.push_str("null"),
                _ => quote(&day(written)?, out),
            }
        }
        write_key(&["amount"], out);
        out.push_str(&entry.amount);
        for (key, text) in TEXTS.into_iter().zip(&entry.texts) {
            write_key(&[key], out);
            quote(text, out);
        }
        write_key(&["is_booked"], out);
        out.push_str(if entry.is_booked { "true" } else { "false" });
        write_key(&[ENTRY], out);
        tree.write_object(0, out);
        out.push('}');
        Ok(())
    }

    fn of_camt<'t>(&self, tree: &'t Tree) -> Result<Entry<'t>, Phrase> {
        let is_debit = match only(tree, "CdtDbtInd")? {
            "DBIT" => true,
            "CRDT" => false,
            other => {
                return Err(format!(
                    "`CdtDbtInd`: expected `DBIT` or `CRDT`, found {}",
                    cited(other)
                )
                .into());
            }
        };
        let size = only(tree, "Amt")?;
        if size.starts_with('-') {
            return Err(format!(
                "`Amt` is {}, but only `CdtDbtInd` may give the sign",
                cited(size)
            )
            .into());
        }
        // A reversal keeps the debtor and creditor of the original payment.
        let is_reversal = matches!(first(tree, &["RvslInd"]), "true" | "1");
        let (party, account) = if is_debit == is_reversal {
            ("RltdPties.Dbtr", "RltdPties.DbtrAcct")
        } else {
            ("RltdPties.Cdtr", "RltdPties.CdtrAcct")
        };
        let details = |start: &str, ends: &[&str], separator: &str| {
            let mut all = String::new();
            for end in ends {
                tree.each_text(&["NtryDtls.TxDtls", start, end], &mut |text| {
                    all.extend([if all.is_empty() { "" } else { separator }, text]);
                });
            }
            all
        };
        let mut memo = details("RmtInf", &["Ustrd"], " ");
        if memo.is_empty() {
            memo = first(tree, &["AddtlNtryInf", "NtryDtls.TxDtls.AddtlTxInf"]).to_owned();
        }
        let (booked, valued) = (["BookgDt.Dt", "BookgDt.DtTm"], ["ValDt.Dt", "ValDt.DtTm"]);
        Ok(Entry {
            texts: [
                self.account.clone(),
                first(tree, &["AcctSvcrRef"]).to_owned(),
                first(tree, &["Amt.Ccy"]).to_owned(),
                details(party, &["Nm", "Pty.Nm"], "; "),
                details(account, &["Id.IBAN", "Id.Othr.Id"], "; "),
                memo,
                details("RmtInf", &["Strd.CdtrRefInf.Ref"], "; "),
                first(tree, &["BkTxCd.Domn.Fmly.SubFmlyCd", "BkTxCd.Prtry.Cd"]).to_owned(),
            ],
            dates: [[booked, valued], [valued, booked]]
                .map(|paths| first(tree, paths.as_flattened())),
            amount: amount(size, is_debit)?,
            is_booked: !matches!(first(tree, &["Sts", "Sts.Cd"]), "PDNG" | "INFO" | "FUTR"),
        })
    }

    fn of_ofx<'t>(&self, tree: &'t Tree) -> Result<Entry<'t>, Phrase> {
        let (written, kind) = (only(tree, "TRNAMT")?, first(tree, &["TRNTYPE"]));
        let size = written.strip_prefix(['-', '+']).unwrap_or(written);
        let amount = amount(
            &size.trim_start().replace(',', "."),
            written.starts_with('-'),
        )?;
        let as_written = || setting("records", "STMTTRN");
        if kind.eq_ignore_ascii_case("DEBIT") && !amount.starts_with('-') && amount != "0.00" {
            return Err(phrase!(
                "the amount of this `DEBIT` is positive, so its sign is unclear; {} reads the entries as they are written",
                as_written()
            ));
        }
        if !first(tree, &["CORRECTFITID"]).is_empty() {
            return Err(phrase!(
                "this entry replaces or deletes an earlier one; {} reads the entries as they are written",
                as_written()
            ));
        }
        let own = |paths: &[&str]| first(tree, paths).to_owned();
        let currency = Some(own(&["CURRENCY.CURSYM"])).filter(|it| !it.is_empty());
        Ok(Entry {
            texts: [
                self.account.clone(),
                own(&["FITID"]),
                currency.unwrap_or_else(|| self.currency.clone()),
                own(&["NAME", "PAYEE.NAME"]),
                own(&["BANKACCTTO.ACCTID", "CCACCTTO.ACCTID"]),
                own(&["MEMO"]),
                own(&["CHECKNUM", "REFNUM"]),
                kind.to_owned(),
            ],
            dates: [
                first(tree, &["DTPOSTED"]),
                first(tree, &["DTAVAIL", "DTPOSTED"]),
            ],
            amount,
            is_booked: true,
        })
    }
}

/// The text at the first of these paths that has one.
fn first<'t>(tree: &'t Tree, paths: &[&str]) -> &'t str {
    let found = paths
        .iter()
        .map(|path| first_of(tree, path).0)
        .find(|text| !text.is_empty());
    found.unwrap_or_default()
}

/// The first text at a path, and the number of texts there.
fn first_of<'t>(tree: &'t Tree, path: &str) -> (&'t str, usize) {
    let (mut first, mut count) = (None, 0);
    tree.each_text(&[path], &mut |text| {
        (first, count) = (first.or(Some(text)), count + 1)
    });
    (first.unwrap_or_default(), count)
}

fn only<'t>(tree: &'t Tree, name: &str) -> Result<&'t str, Phrase> {
    match first_of(tree, name) {
        (text, 1) => Ok(text),
        (_, 0) => Err(format!("the entry has no `{name}`").into()),
        _ => Err(format!("the entry has several `{name}`").into()),
    }
}

/// The day as the bank has written it, whatever time and zone follow.
fn day(written: &str) -> Result<String, Phrase> {
    let digits = String::from_iter(written.chars().filter(|it| *it != '-').take(8));
    if digits.len() != 8 || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(format!("expected the date of the entry, found {}", cited(written)).into());
    }
    Ok(format!(
        "{}-{}-{}",
        &digits[..4],
        &digits[4..6],
        &digits[6..]
    ))
}

/// A number of JSON, with at least two places.
fn amount(size: &str, is_negative: bool) -> Result<String, Phrase> {
    let (whole, fraction) = size.split_once('.').unwrap_or((size, ""));
    let mut digits = whole.bytes().chain(fraction.bytes()).peekable();
    if digits.peek().is_none() || !digits.all(|byte| byte.is_ascii_digit()) {
        return Err(format!("expected the amount of the entry, found {}", cited(size)).into());
    }
    let (whole, fraction) = (
        whole.trim_start_matches('0'),
        fraction.trim_end_matches('0'),
    );
    let is_zero = whole.is_empty() && fraction.is_empty();
    let sign = if is_negative && !is_zero { "-" } else { "" };
    Ok(format!("{sign}{whole:0>1}.{fraction:0<2}"))
}
