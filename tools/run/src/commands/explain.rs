//! `pasc explain`: what a code or an instruction means.
//!
//! Codes of the compiler have pages in `docs/errors/`; runtime errors, refusals, traps, instructions and native
//! functions come from the machine's tables.

use crate::load::unloaded::FILE_CODES;
use crate::snapshots::listing::reference;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_lang::codes::CODES;
use pasc_traces::near::did_you_mean;
use pasc_vm::error::{ErrorCode, Refusal};
use pasc_vm::trap::Trap;
use std::fmt::Write;

/// Explain a code such as E0102, or an instruction such as load_state
#[derive(Args)]
pub struct ExplainArgs {
    /// Code to explain, such as E0102 or R01, or the name of an instruction or native function [default: list all codes]
    code: Option<String>,
}

include!(concat!(env!("OUT_DIR"), "/pages.rs"));

const REFERENCE: &str = "docs/reference/instructions.md";

/// The most columns of a line.
const WIDTH: usize = 80;

/// What codes of the machine have in common.
const RUNTIME_ERROR: &str = "A runtime error: a handler failed. Its changes to the state are undone, it sends nothing, \
    and the process continues with the next message. `pasc run` shows the line and the values, and exits 3.";
const REFUSAL: &str = "A refusal: the process did not accept an input. No handler ran, and the process continues \
    with the next input. `pasc run` prints a warning.";
const TRAP: &str = "A trap: the machine detected that its memory or control flow was corrupted, and stopped the process before \
    it sent anything wrong. The cause is not the program or an input, but hardware, or `--flip`. `pasc run` exits 4.";

/// A code of the compiler or the machine.
struct Entry {
    number: String,
    title: &'static str,
    /// Empty if the code has a page.
    explanation: &'static str,
}

/// All codes: those of the compiler, of files, and of the machine by their letters.
fn entries() -> Vec<Entry> {
    let known = CODES.iter().map(|code| (*code, ""));
    let known = known.chain(FILE_CODES.iter().copied());
    let known = known.map(|(code, explanation)| Entry {
        number: code.number.to_owned(),
        title: code.title,
        explanation,
    });
    let entry = |explanation| {
        move |(number, title)| Entry {
            number,
            title,
            explanation,
        }
    };
    let errors = ErrorCode::ALL.iter().map(|code| (code.code(), code.text()));
    let refusals = Refusal::ALL.iter().map(|code| (code.code(), code.text()));
    let traps = Trap::ALL.iter().map(|trap| {
        let number = format!("T{:02}", trap.code());
        (number, trap.text())
    });
    let machine = errors.map(entry(RUNTIME_ERROR));
    let machine = machine
        .chain(refusals.map(entry(REFUSAL)))
        .chain(traps.map(entry(TRAP)));
    let mut machine: Vec<Entry> = machine.collect();
    machine.sort_by(|left, right| left.number.cmp(&right.number));
    known.chain(machine).collect()
}

/// Shows the page of a code or an instruction, or lists the codes.
pub fn explain(args: &ExplainArgs) -> Result<Code, Failed> {
    let text = match &args.code {
        Some(code) if is_code(code) => page(code)?,
        Some(name) => instruction_page(name)?,
        None => entries().iter().fold(String::new(), |mut list, code| {
            let _ = writeln!(list, "{:<5}  {}", code.number, code.title);
            list
        }),
    };
    print(text)?;
    Ok(Code::Done)
}

/// A code has at most one letter, and no instruction has so few.
fn is_code(word: &str) -> bool {
    word.chars()
        .filter(|character| character.is_alphabetic())
        .count()
        <= 1
}

/// The entries of the instruction and the native function with this name.
fn instruction_page(wanted: &str) -> Result<String, Failed> {
    let mut text = String::new();
    for entry in reference::entries().filter(|entry| entry.name.eq_ignore_ascii_case(wanted)) {
        let _ = write!(text, "# {}\n\n    {}\n\n", entry.name, entry.form);
        wrap(entry.meaning, &mut text);
        text.push('\n');
    }
    if text.is_empty() {
        let codes = entries();
        let mut names = Vec::from_iter(codes.iter().map(|code| code.number.as_str()));
        names.extend(reference::entries().map(|entry| entry.name));
        let hint = did_you_mean(wanted, names);
        return Err(Failed::usage(format!(
            "there is no code or instruction `{wanted}`{hint}\n  `pasc explain` lists all codes, and {REFERENCE} all instructions"
        )));
    }
    Ok(format!("{text}See {REFERENCE} for the notation.\n"))
}

fn page(wanted: &str) -> Result<String, Failed> {
    let wanted = wanted.to_uppercase();
    let entries = entries();
    let code = entries.iter().find(|code| code.number == wanted);
    let code = code.ok_or_else(|| {
        let hint = did_you_mean(&wanted, entries.iter().map(|code| code.number.as_str()));
        Failed::usage(format!(
            "there is no code `{wanted}`{hint}\n  `pasc explain` lists all codes"
        ))
    })?;
    if let Some((_, page)) = PAGES.iter().find(|page| page.0 == code.number) {
        return Ok((*page).to_owned());
    }
    let mut text = format!("# {}: {}\n\n", code.number, code.title);
    wrap(code.explanation, &mut text);
    Ok(text)
}

/// Appends a paragraph in lines of at most [`WIDTH`] columns where its words allow that.
fn wrap(paragraph: &str, out: &mut String) {
    let mut column = 0;
    for word in paragraph.split(' ') {
        let length = word.chars().count();
        if column > 0 && column + 1 + length > WIDTH {
            out.push('\n');
            column = 0;
        }
        if column > 0 {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += length;
    }
    out.push('\n');
}
