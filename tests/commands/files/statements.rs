//! Bank statements in CAMT and OFX.

use super::Desk;
use crate::common::assert_has;

const FIELDS: &str =
    "account: text, date: Date, amount: Decimal, currency: text, party: text, memo: text";
const ENTRIES: &str = r#"{"account": "A1", "date": "2030-01-31", "amount": -12.5, "currency": "EUR", "party": "AT&T", "memo": "bill 7"}
{"account": "B2", "date": "2030-02-01", "amount": 1500, "currency": "CHF", "party": "Zoë", "memo": ""}
"#;

const CAMT: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><GrpHdr><MsgId>1</MsgId></GrpHdr>
<Stmt><Id>1</Id><Acct><Id><IBAN>A1</IBAN></Id><Ownr><Id><OrgId><Othr><Id>no</Id></Othr></OrgId></Id></Ownr></Acct>
<Bal><Amt Ccy="EUR">99</Amt><CdtDbtInd>CRDT</CdtDbtInd></Bal>
<Ntry><Amt Ccy="EUR">12.50</Amt><CdtDbtInd>DBIT</CdtDbtInd><BookgDt><DtTm>2030-01-31T23:30:00-05:00</DtTm></BookgDt>
<NtryDtls><TxDtls><Amt Ccy="USD">14</Amt><RltdPties><Dbtr><Pty><Nm>me</Nm></Pty></Dbtr><Cdtr><Pty><Nm>AT&amp;T</Nm></Pty></Cdtr></RltdPties>
<RmtInf><Ustrd>bill</Ustrd><Ustrd>7</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry></Stmt>
<Stmt><Acct><Id><Othr><Id>B2</Id></Othr></Id></Acct>
<Ntry><Amt Ccy="CHF">1500</Amt><CdtDbtInd>CRDT</CdtDbtInd><BookgDt><Dt>2030-02-01</Dt></BookgDt>
<NtryDtls><TxDtls><RltdPties><Dbtr><Nm>Zoë</Nm></Dbtr></RltdPties></TxDtls></NtryDtls></Ntry></Stmt>
</BkToCstmrStmt></Document>
"#;

/// Its values have no closing tags, and some are empty.
const OFX: &str = "OFXHEADER:100\r\nENCODING:USASCII\r\nCHARSET:1252\r\n\r\n<OFX><BANKMSGSRSV1><STMTTRNRS><STMTRS><CURDEF>EUR
<BANKACCTFROM><BRANCHID><ACCTID>A1</BANKACCTFROM><BANKTRANLIST><DTSTART>
<STMTTRN><TRNTYPE>DEBIT<CHECKNUM><DTPOSTED>20300131233000.000[-5:EST]<TRNAMT>-0012,50<NAME>AT&T<MEMO>bill 7</STMTTRN>
</BANKTRANLIST></STMTRS></STMTTRNRS></BANKMSGSRSV1><CREDITCARDMSGSRSV1><CCSTMTRS><CURDEF>CHF<CCACCTFROM><ACCTID>B2</CCACCTFROM><BANKTRANLIST>
<STMTTRN><TRNTYPE>CREDIT</TRNTYPE><DTPOSTED>20300201<TRNAMT>+1500<NAME>Zoë<MEMO></STMTTRN>
</BANKTRANLIST></CCSTMTRS></CREDITCARDMSGSRSV1></OFX>
";

fn latin(text: &str) -> Vec<u8> {
    text.chars().map(|it| it as u8).collect()
}

#[test]
fn both_kinds_give_the_same_entries() {
    let desk = Desk::echo("statement_kinds", FIELDS);
    desk.reads(CAMT, "--decimal-mark comma", ENTRIES);
    desk.reads(latin(OFX), "", ENTRIES);
    let desk = Desk::echo("statement_details", "kind: text");
    desk.reads(
        latin(OFX),
        "--column kind=entry.TRNAMT",
        "{\"kind\": \"-0012,50\"}\n{\"kind\": \"+1500\"}\n",
    );
    desk.reads(
        latin(OFX),
        "--records BANKTRANLIST.STMTTRN --column kind=TRNTYPE",
        "{\"kind\": \"DEBIT\"}\n{\"kind\": \"CREDIT\"}\n",
    );
}

#[test]
fn an_unclear_or_incomplete_statement_is_refused() {
    let desk = Desk::echo("statement_refusals", FIELDS);
    desk.refuses(
        CAMT.replace("<CdtDbtInd>DBIT</CdtDbtInd>", ""),
        &[":5: the entry has no `CdtDbtInd`"],
    );
    desk.refuses(CAMT.replace(">12.50", ">-12.50"), &["may give the sign"]);
    for (old, new, problem) in [
        ("-0012,50", "12.50", "its sign is unclear"),
        ("-0012,50", "-1.012,50", "expected the amount"),
        ("bill 7</STMTTRN>", "bill 7", "is never closed"),
        ("</OFX>", "", "cut off"),
        (
            "<BANKTRANLIST><DTSTART>",
            "<INVTRANLIST><BUYSTOCK>",
            "has trades",
        ),
        (
            "<STMTRS>",
            "<STATUS><SEVERITY>ERROR</STATUS><STMTRS>",
            "the bank reports an error",
        ),
    ] {
        desk.refuses(latin(&OFX.replace(old, new)), &[problem]);
    }
    desk.refuses("<OFX><SONRS></SONRS></OFX>", &["no statement"]);
}

#[test]
fn a_sample_of_one_kind_fits_the_other() {
    let desk = Desk::new("statement_sample", "");
    desk.write(
        "a.ofx",
        latin(&OFX.replace("bill 7", "7").replace(",50", "")),
    );
    desk.write("b.xml", CAMT);
    desk.must("new bank --sample a.ofx --copy-records");
    for field in ["amount: Decimal", "date: Date", "memo: text"] {
        assert_has(&desk.text("bank/bank.pasc"), field);
    }
    desk.must("test bank");
    desk.must("run --job bank --trace b.xml");
}

#[test]
fn an_entry_is_never_taken_for_a_line_of_totals() {
    let entries = [("Shop", "5"), ("Cafe", "5.5"), ("Total", "10.5")].map(|(name, amount)| {
        format!("<STMTTRN><DTPOSTED>20300131<TRNAMT>-{amount}<NAME>{name}</STMTTRN>")
    });
    Desk::echo("statement_total", "amount: Decimal").reads(
        format!("<OFX><STMTRS>{}</STMTRS></OFX>", entries.concat()),
        "",
        "{\"amount\": -5}\n{\"amount\": -5.5}\n{\"amount\": -10.5}\n",
    );
}
