//! Records in XML.

use super::Desk;
use crate::common::assert_has;

const ROWS: &str = "--records rows.row";

#[test]
fn attributes_and_elements_are_fields() {
    let desk = Desk::echo(
        "xml_fields",
        "id: int, price: Decimal, price_unit: text, note: option<text>, user: option<User>, line: int",
    );
    let text = r#"<?xml version="1.0"?><!DOCTYPE rows SYSTEM "rows.dtd">
<s:rows xmlns:s="urn:s" xmlns:xsi="urn:xsi"><other><row id="9"/></other>
  <s:row id="1"><price unit="€ &amp; $">
    1.250 </price><note>a &lt;<![CDATA[&b]]><!-- c -->&#228;</note></s:row>
  <row><id>2</id><price unit="">3</price><note xsi:nil="true"/><user userId="7"><tags><tag>x</tag><tag>y</tag></tags></user></row>
  <row id="3"><price unit="kg">4</price><user><user_id>8</user_id><tags>z</tags></user></row>
  <row id="4"><price unit="">5</price><user user_id="9"><tags><count>2</count><tag>v</tag><tag>w</tag></tags></user></row>
</s:rows>"#;
    let expected = r#"{"id": 1, "price": 1.25, "price_unit": "€ & $", "note": "a <&bä", "user": null, "line": 3}
{"id": 2, "price": 3, "price_unit": "", "note": null, "user": {"user_id": 7, "tags": ["x", "y"]}, "line": 5}
{"id": 3, "price": 4, "price_unit": "kg", "note": null, "user": {"user_id": 8, "tags": ["z"]}, "line": 6}
{"id": 4, "price": 5, "price_unit": "", "note": null, "user": {"user_id": 9, "tags": ["v", "w"]}, "line": 7}
"#;
    desk.reads(text, &format!("{ROWS} --column line=@line"), expected);
}

#[test]
fn a_repeated_element_fills_a_list_and_nothing_else() {
    let text = "<rows><row><a><n>1</n></a><b/><a><n>2</n></a></row></rows>";
    Desk::echo("xml_list", "a: list<User>").reads(
        text.replace("n>", "user_id>"),
        "--records rows.row --rare tags",
        "{\"a\": [{\"user_id\": 1, \"tags\": []}, {\"user_id\": 2, \"tags\": []}]}\n",
    );
    let desk = Desk::echo("xml_repeated", "a: option<text>");
    for column in ["", "--column a=a.n"] {
        let ran = desk.read(text, &format!("{ROWS} {column}"));
        assert_eq!(ran.code, 5);
        assert_has(&ran.err, "`a` occurs twice");
    }
}

#[test]
fn the_declared_encoding_counts() {
    let desk = Desk::echo("xml_encodings", "n: text");
    let text =
        |name: &str| format!("<?xml version='1.0' encoding='{name}'?><rows><row n='é'/></rows>");
    let latin = Vec::from_iter(text("ISO-8859-1").chars().map(|it| it as u8));
    let wide = Vec::from_iter(
        format!("\u{feff}{}", text("UTF-16"))
            .encode_utf16()
            .flat_map(u16::to_le_bytes),
    );
    for bytes in [
        latin,
        wide,
        text("UTF-16").into(),
        super::gzip(text("utf-8")),
    ] {
        desk.reads(bytes, ROWS, "{\"n\": \"é\"}\n");
    }
    assert_has(
        &desk.read(text("ISO-8859-1"), ROWS).err,
        "seems to be UTF-8",
    );
    desk.reads(
        text("ISO-8859-1"),
        &format!("{ROWS} --encoding utf-8"),
        "{\"n\": \"é\"}\n",
    );
    assert_has(
        &desk.read(b"<rows><row n='\xe9'/></rows>", ROWS).err,
        "--encoding",
    );
}

#[test]
fn a_file_that_could_hide_records_is_refused() {
    let desk = Desk::echo("xml_refusals", "n: text");
    for (text, problem) in [
        ("<rows><row n='1'/>", "cut off; it lacks `</rows>`"),
        ("<rows><row n='1'></rows>", "malformed XML"),
        (
            "<rows><line n='1'/></rows>",
            "no element matches `rows.row`",
        ),
        (
            "<rows><row n='1'/></rows>row n='2'/>",
            "stands outside all elements",
        ),
        ("<rows>&more;</rows>", "loads no entities"),
        (
            "<!DOCTYPE rows [<!ENTITY a SYSTEM 'main.pasc'>]><rows><row><n>&a;</n></row></rows>",
            "`DOCTYPE` has declarations",
        ),
        (&"<rows>".repeat(100_000), "nested more than 256 levels"),
        (
            &format!("<rows><row><n>{}", "x".repeat(40 << 20)),
            "too large",
        ),
    ] {
        let ran = desk.read(text, ROWS);
        assert_eq!(ran.code, 5, "{problem}");
        assert_has(&ran.err, problem);
    }
    desk.reads("<rows>\n</rows>", ROWS, "");
    desk.refuses(
        "<rows><row n='1'/></rows>",
        &["name the element of its records", "--records"],
    );
}

#[test]
fn a_sample_finds_the_records_and_their_lists() {
    let desk = Desk::new("xml_sample", "");
    let item = "<item><count>2</count></item>";
    desk.write("a.xml", format!("<shop><name>x</name><orders><order paid='1.50'>{item}</order><order paid='2'>{item}{item}</order></orders></shop>"));
    desk.must("new orders --sample a.xml --copy-records");
    assert_has(
        &desk.text("orders/pasc.toml"),
        "records = \"shop.orders.order\"",
    );
    for field in ["paid: Decimal", "item: list<Item>", "count: int"] {
        assert_has(&desk.text("orders/orders.pasc"), field);
    }
    desk.must("test orders");
    desk.must("run --job orders");
}
