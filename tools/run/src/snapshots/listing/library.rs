//! Finds the library's code in a program. Format 5 shows only its name and a digest.

use super::values::Flow;
use pasc_traces::json::hex;
use pasc_vm::Program;
use pasc_vm::program::Function;
use sha2::{Digest, Sha256};
use std::ops::Range;

pub(super) const TITLE: &str = "library";
const DIGEST_MARK: &str = " ; digest ";
const DIGEST_BYTES: usize = 6;

/// Consecutive instructions of one inlined call.
pub(super) struct Inlined {
    pub(super) lines: Range<usize>,
    /// Such as `decimal.add`.
    pub(super) name: String,
    /// Where the call is in the user's source.
    pub(super) call: u32,
}

/// Where an instruction is in the source, and then the inlined calls that led to it.
fn places(program: &Program, position: u32) -> impl Iterator<Item = u32> {
    let debug = &program.debug;
    let calls = debug
        .inlined_calls(position)
        .iter()
        .map(|call| (call.start, call.end));
    let spans = debug.span_at(position).into_iter().chain(calls);
    spans
        .filter(|(start, end)| start < end)
        .map(|(start, _)| start)
}

/// Whether no instruction of a function comes from the user's source. The code of built-in methods has no source at all.
pub(super) fn contains(program: &Program, function: &Function) -> bool {
    let positions = function.region.start.0..function.region.end.0;
    positions
        .flat_map(|position| places(program, position))
        .all(|place| program.debug.is_library_at(place))
}

pub(super) fn inlined(program: &Program, flow: &Flow) -> Vec<Inlined> {
    let mut found: Vec<Inlined> = Vec::new();
    for (index, line) in flow.lines.iter().enumerate() {
        let Some((name, call)) = callee(program, line.position) else {
            continue;
        };
        match found.last_mut() {
            Some(last) if last.lines.end == index && last.call == call && last.name == name => {
                last.lines.end += 1
            }
            _ => found.push(Inlined {
                lines: index..index + 1,
                name,
                call,
            }),
        }
    }
    found
}

/// For an instruction of the library, the function that the user's code has called, and the place of that call.
fn callee(program: &Program, position: u32) -> Option<(String, u32)> {
    let debug = &program.debug;
    let places = Vec::from_iter(places(program, position));
    let call = places
        .iter()
        .position(|place| !debug.is_library_at(*place))?;
    let inside = places[call.checked_sub(1)?];
    let mut before = debug.source_text.get(..inside as usize)?.lines().rev();
    let declaration =
        before.find_map(|line| line.strip_prefix("fn ").or(line.strip_prefix("proc ")))?;
    let function = declaration.split(['(', '<']).next()?;
    let module = debug.file_at(inside).trim_start_matches("std.");
    Some((format!("{module}.{function}"), places[call]))
}

/// A line that stands for some code.
pub(super) fn digested(title: &str, code: &[String]) -> String {
    let digest = hex(&Sha256::digest(code.join("\n"))[..DIGEST_BYTES]);
    format!("{title}{DIGEST_MARK}{digest}")
}

pub(super) fn digest_of(line: &str) -> Option<&str> {
    line.rsplit_once(DIGEST_MARK).map(|(_, digest)| digest)
}
