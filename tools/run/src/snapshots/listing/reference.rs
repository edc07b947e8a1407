//! The reference of instructions and native functions, generated from the machine's tables.

use super::code::layout;
use pasc_vm::instructions::{ROWS, Row};
use pasc_vm::natives::{Native, NativeType};

const INTRODUCTION: &str = "\
# Instructions

<!-- Generated from the tables in vm/src/program/instructions.rs and natives.rs. Do not edit. -->

This page describes every instruction and native function that a [listing](docs/learning/listings.md) can show. To look one up on the
command line, run `pasc explain load_state`.

## Reading an instruction

```text
      | total += m.by
         %m.by = load [m + Increment.by]
         %total = load_state total
         %value = add %total, %m.by
         store_state %value, total
```

A line with `|` is a statement of the source, and the instructions below it come from that statement. The name before `=` receives the result.
[Listings](docs/learning/listings.md#read-the-code) explains the names of values, fields and labels. `pasc disasm` shows each instruction twice:
first with its position, registers and offsets and with the result as the first operand, and then as a listing has it.

| term | meaning |
| --- | --- |
| word | 64 bits. A number or `bool` is one word. A string or collection is one word that refers to its contents. A record, tuple, option or enum has several words, and instructions pass its address |
| string | a `text`, `bytes` or `address` |
| arena | temporary memory, which is freed when the handler ends |
| `dst` | the result |
| `place` | the address of a value that the instruction can change |
| `ty` | the type of the value or collection that the instruction works on |
| `to` | in a jump, the label at which execution continues. If a jump's condition is false, the next instruction runs |
| fails | the handler stops with a runtime error, and its changes are undone. Any instruction can also fail by exceeding a limit on time or memory |
";

/// An instruction or a native function.
pub struct Entry {
    pub name: &'static str,
    /// How a listing shows it.
    pub form: String,
    pub meaning: &'static str,
}

fn instruction(row: &Row) -> Entry {
    let names = row.operands.iter().map(|(name, _, _)| *name);
    let has_result = names.clone().any(|name| name == "dst");
    let shown = names.filter(|name| !matches!(*name, "dst" | "registers" | "slot" | "stride"));
    let form = match row.mnemonic {
        "call" => "dst = call function(arguments)".to_owned(),
        "native" => "dst = native function(arguments)".to_owned(),
        _ => layout(
            row.mnemonic,
            has_result.then_some("dst"),
            &Vec::from_iter(shown.map(str::to_owned)),
        ),
    };
    Entry {
        name: row.mnemonic,
        form,
        meaning: row.meaning,
    }
}

fn native(native: Native) -> Entry {
    let type_name = |ty: NativeType| match ty {
        NativeType::Str => "string".to_owned(),
        _ => format!("{ty:?}").to_lowercase(),
    };
    let arguments = Vec::from_iter(native.arguments().iter().copied().map(type_name));
    let form = format!(
        "native {}({}) -> {}",
        native.name(),
        arguments.join(", "),
        type_name(native.result())
    );
    Entry {
        name: native.name(),
        form,
        meaning: native.meaning(),
    }
}

fn instructions() -> impl Iterator<Item = Entry> {
    ROWS.iter().map(instruction)
}

fn natives() -> impl Iterator<Item = Entry> {
    Native::ALL.iter().copied().map(native)
}

/// All instructions, then all native functions. An instruction and a function can have the same name.
pub(crate) fn entries() -> impl Iterator<Item = Entry> {
    instructions().chain(natives())
}

/// The text of `docs/reference/instructions.md`.
pub fn page() -> String {
    // The page lies in `docs/reference/`.
    let introduction = INTRODUCTION.replace("](docs/", "](../");
    format!(
        "{introduction}\n## All instructions\n\n{}\n## Native functions\n\n\
         The instruction `native` calls these functions. None of them modifies its arguments.\n\n{}",
        table(instructions()),
        table(natives())
    )
}

fn table(entries: impl Iterator<Item = Entry>) -> String {
    let mut rows = Vec::from_iter(entries.map(|entry| {
        let meaning = entry.meaning.replace('<', "\\<").replace('*', "\\*");
        format!("| `{}` | `{}` | {meaning} |\n", entry.name, entry.form)
    }));
    rows.sort_by(|left, right| left.split('`').nth(1).cmp(&right.split('`').nth(1)));
    format!(
        "| name | in a listing | meaning |\n| --- | --- | --- |\n{}",
        rows.concat()
    )
}
