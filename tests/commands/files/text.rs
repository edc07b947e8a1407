//! Plain text: whole lines, and access logs.

use super::Desk;
use crate::common::assert_has;

const START: &str = "192.0.2.7 - ann [31/Jan/2030:08:00:00 +0100]";

#[test]
fn every_line_is_a_record_as_it_is_written() {
    let desk = Desk::echo("whole_lines", "text: text, line: int");
    let bodies = r#"{"text": "{\"a\", b ", "line": 1}
{"text": "", "line": 2}
{"text": "text", "line": 3}"#;
    let options = "--layout lines --column line=@line";
    desk.reads("{\"a\", b \r\n\ntext", options, bodies);
}

#[test]
fn an_access_log_needs_one_option() {
    let desk = Desk::echo(
        "access_log",
        "time: duration, path: text, query: text, bytes: int, user_agent: option<text>, extra: text",
    );
    for (rest, fields) in [
        (
            r#""GET /a?b=1 HTTP/1.1" 200 512 "-" "a \"b\" c" 0.5"#,
            r#""/a", "query": "b=1", "bytes": 512, "user_agent": "a \\\"b\\\" c", "extra": "0.5""#,
        ),
        (
            r#""\x16\x03" 400 -"#,
            r#""", "query": "", "bytes": 0, "user_agent": null, "extra": """#,
        ),
    ] {
        let body = format!(r#"{{"time": "2030-01-31T07:00:00Z", "path": {fields}}}"#);
        desk.reads(format!("{START} {rest}\n\n"), "--layout access-log", &body);
    }
}

#[test]
fn any_other_line_of_a_log_is_malformed() {
    let desk = Desk::echo("broken_log", "ip: text");
    let good = format!("{START} \"GET / HTTP/1.1\" 200 5 \"-\" \"tool\"");
    for bad in [
        good[..good.len() - 2].to_owned(),
        format!("example.com:80 {good}"),
        format!("{good} {good}"),
        good.replace("200", "OK"),
    ] {
        let log = format!("{bad}\n{good}\n");
        let ran = desk.read(&log, "--layout access-log");
        assert_eq!(ran.code, 5, "{bad}");
        assert_has(&ran.err, "input:1: this is not a line of an access log");
        let options = "--layout access-log --skip-malformed";
        desk.reads(&log, options, r#"{"ip": "192.0.2.7"}"#);
    }
}
