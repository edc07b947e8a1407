//! What a handler can do to a container and the values that it takes from there.
//!
//! `C` is the container, `k` a key that can change and `j` one that cannot. `X` is the value that was read last. `x` can
//! only get new values, and `y` also changes in place. `@` is the number of the statement, which keeps names and new
//! values apart. The other words in capitals are those of the [setting](super::settings).

pub(super) type Action = &'static str;

pub(super) const BASIC: &[Action] = &[
    "x = C[k]",
    "let x@ = C[k]",
    "ADVANCE",
    "C[k] = NEW",
    "C[k] = X",
    "let _ = C.remove(k)",
    "C[k]CHANGE",
    "other = X",
    "var copy@ = X; copy@CHANGE; reply Item { item: copy@ }",
    "show(0)",
];

pub(super) const FURTHER: &[Action] = &[
    // Reading.
    "let x@ = C[j]",
    "let x@ = C.get_or(k, other)",
    "let some(x@) = C.get(k) else { return }",
    "let pair@ = (C[k], other); C[j] = pair@.1; let x@ = pair@.0",
    "x = if m.flag { C[k] } else { other }",
    "let x@ = SHARED[j]; C[k]CHANGE",
    "reply Item { item: X }",
    // Writing.
    "C[j] = X",
    "C[k] = other; other = NEW",
    "if m.flag { C[k] = NEW }",
    "let _ = C.remove(j)",
    "C = filled(@)",
    "ADD",
    "let old@ = C[k]; C[k] = C[j]; C[j] = old@",
    // A variable that owns its value.
    "y = C[k]",
    "var own@ = C[k]; own@CHANGE; show(0); C[k] = own@",
    "var own@ = C[k]; own@CHANGE; C[j] = own@",
    "yCHANGE; C[k] = y",
    // Calls, which are inlined unless they are recursive.
    "change(C[k])",
    "overwrite_if(yPART, otherPART, m.flag)",
    "replace(C, k, X, 0)",
    "x = fetched(C, k, 0)",
    "change_table(k, X, 0)",
    // Side effects in the middle of an expression.
    "C[advance(k)] = C[k]",
    "reply Two { first: C[k], second: C[changing(C, k)] }",
    "C[k] = EDIT",
    // Loops over the container.
    "for key@, item@ in C { C[key@]CHANGE; other = item@ }",
    "for _, item@ in C { C[k] = NEW; reply Item { item: item@ } }",
    "for key@, item@ in C { x = item@; if key@ == j { let _ = C.remove(k) } }",
    // Leaving early.
    "attempt { C[k] = X; other = NEW; if m.flag { fail } }",
    "if m.flag { return }",
];

/// The statements of a sequence, which still have the words of the setting in them.
pub(super) fn statements(sequence: &[Action]) -> String {
    let (mut text, mut latest) = (String::new(), "x".to_string());
    for (number, action) in (1..).zip(sequence) {
        let statement = action.replace('X', &latest);
        text += &format!(
            "    {}\n",
            statement
                .replace("NEW", "made(@)")
                .replace('@', &number.to_string())
        );
        if action.contains("x@") {
            latest = format!("x{number}");
        } else if action.contains("x = ") {
            latest = "x".to_string();
        } else if action.starts_with("y = ") {
            latest = "y".to_string();
        }
    }
    text
}
