//! Signatures, while a call is being typed.

use super::client::Editor;

#[test]
fn the_signature_shows_the_parameter_at_the_cursor() {
    let cases = [
        ("pay(‸", "names: map<text, int>"),
        ("pay({\"a\": 1, \"b\": 2}, ‸", "check: fn(int) -> bool"),
        ("pay({}, odd, max(1, 2) + ‸)", "cents: int"),
        ("pay({}, odd, [1, ‸])", "cents: int"),
        ("xs.insert(0, ‸", "x"),
        ("let n = quorum.is_majority(1, ‸", ": int"),
        ("let n = (1 + ‸)", ""),
    ];
    let mut editor = Editor::start("signatures");
    for (code, expected) in cases {
        let declarations =
            "use std.quorum\nfn pay(names: map<text, int>, check: fn(int) -> bool, cents: int) {}";
        let text = format!("{declarations}\nproc run(var xs: list<int>) {{\n    {code}\n}}\n");
        let help = editor.ask("signatureHelp", "main.pasc", &text);
        let index = |key: &str| help[key].as_u64().unwrap_or(0) as usize;
        let parameter =
            &help["signatures"][index("activeSignature")]["parameters"][index("activeParameter")];
        let label = parameter["label"].as_str().unwrap_or("");
        assert!(
            label.ends_with(expected) && label.is_empty() == expected.is_empty(),
            "{code}: {help}"
        );
    }
}
