//! The life cycle of the server, and messages that are wrong.

use super::client::Editor;
use serde_json::{Value, json};

fn error_code(editor: &mut Editor, method: &str, params: Value) -> Value {
    editor.request(method, params)["error"]["code"].take()
}

#[test]
fn requests_are_answered_between_initialize_and_shutdown() {
    let mut editor = Editor::spawn("life");
    assert_eq!(error_code(&mut editor, "shutdown", Value::Null), -32002);
    let started = editor.request("initialize", json!({ "capabilities": {} }));
    assert_eq!(started["result"]["capabilities"]["hoverProvider"], true);
    assert_eq!(error_code(&mut editor, "initialize", json!({})), -32600);
    assert_eq!(
        editor.request("shutdown", Value::Null).get("result"),
        Some(&Value::Null)
    );
    assert_eq!(
        error_code(&mut editor, "textDocument/hover", json!({})),
        -32600
    );
    editor.notify("exit", Value::Null);
    assert_eq!(editor.exit_code(), Some(0));
}

#[test]
fn the_server_ends_with_its_input() {
    assert_eq!(Editor::start("ended").exit_code(), Some(1));
    for (bytes, code) in [
        ("Content-Length: 999999999999999\r\n\r\n{", 1),
        ("hello\n", 5),
    ] {
        let mut editor = Editor::start("ended");
        editor.send_raw(bytes.as_bytes());
        assert_eq!(editor.exit_code(), Some(code));
    }
}

#[test]
fn a_bad_message_gets_an_error_and_the_server_continues() {
    let mut editor = Editor::start("bad");
    for (body, code) in [
        ("{", -32700),
        ("", -32700),
        ("[]", -32600),
        (r#"{"id": {}, "method": "shutdown"}"#, -32600),
    ] {
        editor.send(body);
        assert_eq!(editor.response()["error"]["code"], code, "{body}");
    }
    assert_eq!(
        error_code(&mut editor, "textDocument/codeLens", json!({})),
        -32601
    );
    assert_eq!(
        error_code(&mut editor, "textDocument/hover", json!({ "position": -1 })),
        -32602
    );
    editor.notify("textDocument/didOpen", json!(7));
    editor.notify("$/cancelRequest", json!({ "id": 1 }));

    let mut place = editor.open("main.pasc", "const ‸a: int = 1");
    assert!(editor.request("textDocument/hover", place.clone())["result"].is_object());
    place["position"] = json!({ "line": 4_000_000_000_u32, "character": 4_000_000_000_u32 });
    assert_eq!(
        error_code(&mut editor, "textDocument/hover", place.clone()),
        Value::Null
    );
    for uri in [
        editor.uri("missing.pasc"),
        editor.uri(""),
        "untitled:1".to_owned(),
    ] {
        place["textDocument"]["uri"] = uri.into();
        assert_eq!(
            editor
                .request("textDocument/completion", place.clone())
                .get("result"),
            Some(&Value::Null)
        );
    }
}

#[test]
fn changes_apply_in_order_even_to_a_buffer_without_a_file() {
    let mut editor = Editor::start("changes");
    let document = json!({ "uri": "untitled:1", "languageId": "pasc", "version": 1, "text": "" });
    editor.notify("textDocument/didOpen", json!({ "textDocument": document }));
    let range =
        json!({ "start": { "line": 0, "character": 15 }, "end": { "line": 0, "character": 16 } });
    let changes = json!([{ "text": "const a: int = 1" }, { "range": range, "text": "true" }]);
    let document = json!({ "uri": "untitled:1", "version": 2 });
    editor.notify(
        "textDocument/didChange",
        json!({ "textDocument": document, "contentChanges": changes }),
    );
    assert_eq!(editor.diagnostics(), ["untitled:1:0:15-19 E0200"]);
}
