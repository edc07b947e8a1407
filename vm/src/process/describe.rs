//! Runtime errors in the words of the source.

use crate::base::error::{ErrorCode, RuntimeError};
use crate::codec::{frame, wire};
use crate::extension::observer;
use crate::gate::metered;
use crate::lane::Lane;
use crate::lane::inspect::render;
use crate::memory::Single;
use crate::memory::state::StateCopy;
use crate::program::host_value::Value;
use crate::program::instructions::{Instruction, Reg, Word};
use crate::program::natives::{FIRST_EXTENSION, Native, NativeType};
use crate::program::types::{Type, TypeId};
use crate::program::{Debug, Program};
use crate::seam::touch;
use crate::values::{bytes, list};
use std::collections::BTreeMap;

/// An error in the words of the source, and the source offsets of the failed instruction and of the calls that led to it.
pub(crate) fn describe(
    code: ErrorCode,
    lane: &mut Lane,
    copy: &StateCopy,
) -> (RuntimeError, Vec<u32>) {
    touch(&lane.work.error_place);
    touch(&lane.frame);
    touch(lane.frame.as_slice());
    let error = lane.work.error_place;
    let values = operands(code, lane, copy);
    let program = &lane.constants.program;
    let debug = &program.debug;
    let places = places(program, error.position, lane.work.local.calls.returns());
    let start = places.first().copied().unwrap_or(0);
    let chosen = lane
        .choice()
        .and_then(|id| program.handlers.get(id.0 as usize));
    let handler = program
        .handler_at(error.position)
        .or(chosen)
        .map_or("", |handler| &handler.name);
    let message = describe_message(program, &lane.frame);
    let described = RuntimeError {
        code,
        handler: handler.to_owned(),
        place: place(debug, start),
        source_line: debug.line_at(start).trim().to_owned()
            + &call_sites(debug, places.get(1..).unwrap_or_default()),
        values,
        message: shortened(message),
        in_probe: false,
    };
    (described, places)
}

/// If the lane has run out of instructions or temporary memory, a line of text that names the source line that has used most of them.
/// The lane must be cleared afterwards.
pub(super) fn costliest_line(code: ErrorCode, lane: &mut Lane, copy: &StateCopy) -> Option<String> {
    let program = &lane.constants.program;
    // An extension may remember its calls.
    if ![ErrorCode::OutOfFuel, ErrorCode::ArenaFull].contains(&code)
        || program
            .native_calls()
            .any(|(_, id)| id.0 >= FIRST_EXTENSION)
    {
        return None;
    }
    let own_place = |position| {
        places(program, position, Vec::new())
            .into_iter()
            .find(|start| !program.debug.is_library_at(*start))
    };
    let starts: Vec<Option<u32>> = (0..program.code.len() as u32).map(own_place).collect();
    let is_shown: Vec<bool> = starts.iter().map(Option::is_some).collect();
    // Testing tools have already seen this handler's `debug` statements.
    let (used, _) = observer::collect(|| metered::measure(lane, copy, code, &is_shown));
    let debug = &lane.constants.program.debug;
    let mut lines = BTreeMap::new();
    for (start, used) in starts.into_iter().zip(used?) {
        if let Some(start) = start.filter(|_| used > 0) {
            let line = (debug.file_at(start), debug.line_and_column(start).0);
            let (total, _) = lines.entry(line).or_insert((0u64, start));
            *total = total.saturating_add(used);
        }
    }
    let ((file, line), (_, start)) = lines.into_iter().max_by_key(|(_, (total, _))| *total)?;
    let source = shortened(debug.line_at(start).trim().to_owned());
    Some(format!(
        "\n   = the line that used the most is {file}:{line}: {source}"
    ))
}

/// The values that the failed instruction could not work with.
fn operands(code: ErrorCode, lane: &mut Lane, copy: &StateCopy) -> Vec<String> {
    let error = lane.work.error_place;
    let [left, right] = error.operands;
    let (left_int, right_int) = (left.cast_signed(), right.cast_signed());
    let word = lane
        .constants
        .program
        .code
        .get(error.position as usize)
        .copied()
        .unwrap_or(0);
    let binary = |operator: &str| vec![format!("{left_int} {operator} {right_int}")];
    match (code, Instruction::decode(Word(word))) {
        (ErrorCode::Overflow, Some(Instruction::Add { .. })) => binary("+"),
        (ErrorCode::Overflow, Some(Instruction::Sub { .. })) => binary("-"),
        (ErrorCode::Overflow, Some(Instruction::Mul { .. })) => binary("*"),
        (ErrorCode::Overflow, Some(Instruction::Neg { .. })) => vec![format!("-({left_int})")],
        (ErrorCode::Overflow, Some(Instruction::AddImm { value, .. })) => {
            vec![format!("{left_int} + {}", value.0)]
        }
        (ErrorCode::Overflow, Some(Instruction::JumpNextLt { .. })) => {
            vec![format!("{left_int} + 1")]
        }
        (ErrorCode::Overflow, Some(Instruction::MulImm { value, .. })) => {
            vec![format!("{left_int} * {}", value.0)]
        }
        (
            ErrorCode::Overflow | ErrorCode::DivisionByZero,
            Some(Instruction::DivImm { value, .. }),
        ) => vec![format!("{left_int} / {}", value.0)],
        (
            ErrorCode::Overflow | ErrorCode::DivisionByZero,
            Some(Instruction::RemImm { value, .. }),
        ) => vec![format!("{left_int} % {}", value.0)],
        (ErrorCode::Overflow | ErrorCode::DivisionByZero, Some(Instruction::Div { .. })) => {
            binary("/")
        }
        (ErrorCode::Overflow | ErrorCode::DivisionByZero, Some(Instruction::Rem { .. })) => {
            binary("%")
        }
        (ErrorCode::MissingKey, Some(Instruction::MapAt { ty, .. })) => {
            let key = match lane.constants.program.types.get(ty) {
                Some(Type::Map { key, .. } | Type::OrderedMap { key, .. }) => *key,
                _ => TypeId(u32::MAX),
            };
            let value = render(lane, copy, key, right);
            let text = |value: Value| {
                shortened(format!(
                    "key {}",
                    value.display(&lane.constants.program.types, key)
                ))
            };
            value.map(text).into_iter().collect()
        }
        (ErrorCode::Assertion, _) => Vec::from_iter(assertion_message(lane, copy)),
        (_, Some(instruction)) => arguments(code, instruction, lane, copy),
        _ => Vec::new(),
    }
}

/// The offsets in the source of an instruction, and of the calls that led to it. Code without a place in the source is a
/// part of what called it.
fn places(program: &Program, position: u32, returns: Vec<u32>) -> Vec<u32> {
    let debug = &program.debug;
    let mut places = Vec::new();
    for position in [position]
        .into_iter()
        .chain(returns.into_iter().map(|after| after.saturating_sub(2)))
    {
        // Attempts are on the stack too.
        let word = program.code.get(position as usize).copied().unwrap_or(0);
        if places.is_empty()
            || matches!(
                Instruction::decode(Word(word)),
                Some(Instruction::Call { .. })
            )
        {
            let inlined = debug
                .inlined_calls(position)
                .iter()
                .map(|it| (it.start, it.end));
            let spans = debug.span_at(position).into_iter().chain(inlined);
            places.extend(spans.filter(|(start, end)| start < end).map(|it| it.0));
        }
    }
    places
}

fn place(debug: &Debug, start: u32) -> String {
    let (line, column) = debug.line_and_column(start);
    format!("{}:{line}:{column}", debug.file_at(start))
}

/// How many of the innermost calls an error shows, and as many of the outermost.
const CALLS_SHOWN: usize = 5;

/// A line for each call, each after a line break.
fn call_sites(debug: &Debug, calls: &[u32]) -> String {
    let hidden = CALLS_SHOWN..calls.len().saturating_sub(CALLS_SHOWN);
    let lines = calls
        .iter()
        .enumerate()
        .map(|(index, &start)| match hidden.contains(&index) {
            false => format!(
                "\n   = called from {}: {}",
                place(debug, start),
                shortened(debug.line_at(start).trim().to_owned())
            ),
            true if index == hidden.start => format!("\n   = … {} more", hidden.len()),
            true => String::new(),
        });
    lines.collect()
}

/// The message of the `assert` at which the lane has failed, if it has one.
fn assertion_message(lane: &mut Lane, copy: &StateCopy) -> Option<String> {
    let (program, error) = (&lane.constants.program, lane.work.error_place);
    let Instruction::Native { which, .. } =
        Instruction::decode(Word(*program.code.get(error.position as usize)?))?
    else {
        return None;
    };
    let text = program
        .types
        .known_id(&Type::Text)
        .ok()
        .filter(|_| which.0 == Native::FailWith as u32)?;
    match render(lane, copy, text, error.operands[0])? {
        Value::Text(message) => Some(shortened(message)),
        _ => None,
    }
}

/// The indices, lengths and numbers that an instruction does not take.
fn arguments(
    code: ErrorCode,
    instruction: Instruction,
    lane: &mut Lane,
    copy: &StateCopy,
) -> Vec<String> {
    use Instruction as I;
    let word = |register: Reg| {
        let word = &lane.registers[usize::from(register.0)];
        touch(word);
        *word
    };
    let int = |register: Reg| word(register).cast_signed();
    let index = |register: Reg| format!("index {}", int(register));
    let range = |from: Reg, to: Reg| format!("range {}..{}", int(from), int(to));
    // What has a length: a list, or bytes; or a place that holds a list.
    let (list, bytes, place, mut shown) = match (code, instruction) {
        (
            ErrorCode::IndexOutOfRange,
            I::ListAt {
                list, index: at, ..
            }
            | I::ListLoad {
                list, index: at, ..
            },
        ) => (Some(word(list)), None, None, vec![index(at)]),
        (ErrorCode::IndexOutOfRange, I::ListSlice { list, from, to, .. }) => {
            (Some(word(list)), None, None, vec![range(from, to)])
        }
        (
            ErrorCode::IndexOutOfRange,
            I::ListInsert {
                place, index: at, ..
            }
            | I::ListLoadIn {
                place, index: at, ..
            }
            | I::ListStoreIn {
                place, index: at, ..
            }
            | I::ListRemove {
                place, index: at, ..
            }
            // Lists and bytes begin with their lengths.
            | I::DropFront {
                place, count: at, ..
            },
        ) => (None, None, Some(word(place)), vec![index(at)]),
        (ErrorCode::IndexOutOfRange, I::ListTruncate { length, .. }) => {
            return vec![format!("length {}", int(length))];
        }
        (ErrorCode::IndexOutOfRange, I::ByteAt { src, index: at, .. }) => {
            (None, Some(word(src)), None, vec![index(at)])
        }
        (
            ErrorCode::IndexOutOfRange,
            I::Native {
                first,
                second,
                third,
                which,
                ..
            },
        ) => {
            let known = Native::from_number(which.0);
            let takes_range = known.is_some_and(|native| native.arguments().len() > 2);
            let asked = if takes_range {
                range(second, third)
            } else {
                index(second)
            };
            (None, Some(word(first)), None, vec![asked])
        }
        (
            ErrorCode::BadArgument | ErrorCode::DoesNotFit,
            I::Native {
                first,
                second,
                third,
                which,
                ..
            },
        ) => {
            let known = Native::from_number(which.0);
            let taken = known.map_or(&[][..], |native| native.arguments());
            let ints = taken.iter().zip([first, second, third]);
            let ints = ints.filter(|(ty, _)| **ty == NativeType::Int);
            let shown: Vec<String> = ints
                .map(|(_, register)| int(register).to_string())
                .collect();
            let plural = if shown.len() == 1 {
                "argument"
            } else {
                "arguments"
            };
            return vec![format!("{plural} {}", shown.join(", "))];
        }
        _ => return Vec::new(),
    };
    let memory = lane.memory::<Single>(copy, copy);
    let list = list.or_else(|| memory.read(place?).ok());
    let length = match (list, bytes) {
        (Some(list), _) => list::len(memory, list).ok(),
        (None, Some(bytes)) => bytes::len(memory, bytes).ok(),
        (None, None) => None,
    };
    shown.extend(length.map(|length| format!("length {length}")));
    shown
}

/// A message in the words of the source, with its sender.
fn describe_message(program: &Program, frame: &[u8]) -> String {
    let Ok(frame) = frame::Frame::parse(frame) else {
        return String::new();
    };
    let message = program.find_fingerprint(frame.fingerprint);
    let Some(record) = message.and_then(|message| program.message_record(message)) else {
        return String::new();
    };
    if program.is_end_record(record) {
        return String::new();
    }
    match wire::decode_value(&program.types, record, frame.body) {
        Some(value) => {
            format!(
                "{} from {:?}",
                value.display(&program.types, record),
                frame.sender
            )
        }
        None => String::new(),
    }
}

/// How many characters of a message or value an error shows.
const MAX_SHOWN: usize = 400;

/// The text, cut if it is long: whoever sends large messages must not fill the logs.
fn shortened(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(MAX_SHOWN) {
        text.truncate(end);
        text.push('…');
    }
    text
}
