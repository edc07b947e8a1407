//! A program as a listing for people: tables, then each handler with its source lines, names and
//! block signatures.

use super::abi::ROOT;
use super::debugging::{RegisterNames, SourceLines};
use super::instructions::{Instruction, Kind, Opcode, Operand, OperandValue, Reg, Target, Word};
use super::natives::Native;
use super::types::TypeId;
use super::{Function, Handler, HandlerKind, Program, Region};
use std::collections::BTreeMap;
use std::fmt::Write;

/// The longest part of a source line that is shown beside an instruction.
const MAX_EXCERPT_CHARS: usize = 32;

/// The listing of a whole program. It holds no path and no date, and is the same for equal programs.
pub fn disassemble(program: &Program) -> String {
    let functions = program.functions.iter().rev();
    let mut listing = Listing {
        program,
        lines: SourceLines::new(&program.debug),
        names: RegisterNames::new(&program.debug),
        functions: functions
            .map(|function| (function.region.start, function))
            .collect(),
        out: String::new(),
    };
    listing.tables();
    listing.timers();
    for handler in &program.handlers {
        listing.handler(handler);
    }
    for function in &program.functions {
        listing.function(function);
    }
    listing.out
}

struct Listing<'p> {
    program: &'p Program,
    lines: SourceLines<'p>,
    names: RegisterNames,
    functions: BTreeMap<Target, &'p Function>,
    out: String,
}

impl<'p> Listing<'p> {
    /// Appends a line without white space at its end.
    fn line(&mut self, text: &str) {
        self.out.push_str(text.trim_end());
        self.out.push('\n');
    }

    fn tables(&mut self) {
        let program = self.program;
        let types = &program.types;
        self.line(&format!("program {}", program.name));
        if !program.params.is_empty() {
            self.line("\nparameters");
        }
        for (index, param) in program.params.iter().enumerate() {
            let default = param
                .default
                .as_ref()
                .map(|value| value.display_fields(types, param.ty));
            let default = default.map_or(String::new(), |value| format!(" = {value}"));
            let (at, ty) = (program.param_offset(index).0, types.name(param.ty));
            self.line(&format!("  @{at:<5} {}: {ty}{default}", param.name));
        }
        if program.prebuilt().next().is_some() {
            self.line("\nprebuilt constants");
        }
        for (field, default) in program.prebuilt() {
            let at = program.param_offset(default.field as usize).0;
            let (ty, value) = (
                types.name(field.ty),
                default.value.display_fields(types, field.ty),
            );
            self.line(&format!("  @{at:<5} {}: {ty} = {value}", field.name));
        }
        if !program.constants.is_empty() {
            let start = program.constants_offset().0;
            let end = start as usize + program.constants.len();
            self.line(&format!("\nconstants\n  @{start} to @{}", end - 1));
        }
        self.line("\nstate");
        for (index, field) in types.fields(program.state_record).iter().enumerate() {
            let (at, ty) = (program.state_offset(index).0, types.name(field.ty));
            self.line(&format!("  {at:<6} {}: {ty}", field.name));
        }
        self.line("\nmessages");
        for record in program.declared_messages() {
            let text = self.record(record);
            let fingerprint = types.fingerprint(record);
            self.line(&format!("  {text:<60} ; fingerprint {fingerprint:016x}"));
        }
    }

    fn timers(&mut self) {
        let program = self.program;
        if !program.timers.is_empty() {
            self.line("\ntimers");
        }
        for timer in &program.timers {
            let key = program.types.name(timer.key);
            self.line(&format!("  {}({key})", timer.name));
        }
    }

    fn record(&self, record: TypeId) -> String {
        let types = &self.program.types;
        let fields: Vec<String> = types
            .fields(record)
            .iter()
            .map(|field| format!("{}: {}", field.name, types.name(field.ty)))
            .collect();
        format!("{} {{ {} }}", types.name(record), fields.join(", "))
    }

    fn handler(&mut self, handler: &Handler) {
        let title = match handler.kind {
            HandlerKind::Init => "initial state".to_owned(),
            HandlerKind::Message(_) => format!("on {}", handler.name),
            HandlerKind::Timer(_) => format!("on timer {}", handler.name),
            HandlerKind::Start => "on start".to_owned(),
            HandlerKind::Upgrade => "on upgrade".to_owned(),
            HandlerKind::Invariant => format!("invariant {:?}", handler.name),
            HandlerKind::Probe | HandlerKind::Introduction => format!("probe {:?}", handler.name),
        };
        self.line(&format!("\n{title:<48} ; {} registers", handler.registers));
        if let Some(guard) = handler.guard {
            self.region("guard", guard);
        }
        self.region("body", handler.body);
    }

    fn function(&mut self, function: &Function) {
        let types = &self.program.types;
        let params: Vec<String> = function
            .params
            .iter()
            .map(|param| {
                let var = if param.changeable { "var " } else { "" };
                format!("{var}{}", types.name(param.ty))
            })
            .collect();
        let result = function.result.map(|ty| format!(" -> {}", types.name(ty)));
        let (name, result) = (&function.name, result.unwrap_or_default());
        let title = format!("function {name}({}){result}", params.join(", "));
        self.line(&format!("\n{title:<48} ; {} registers", function.registers));
        self.region("body", function.region);
    }

    fn region(&mut self, title: &str, region: Region) {
        self.line(&format!("{title}:"));
        let mut position = region.start.0;
        let mut at_start = true;
        let mut last_line = (self.program.debug.source_name.as_str(), 0);
        let mut last_excerpt = "";
        while position < region.end.0 {
            let Some(word) = self.program.code.get(position as usize).copied() else {
                break;
            };
            let Some(instruction) = Instruction::decode(Word(word)) else {
                self.line(&format!("  {position:>5}  ? {word:016x}"));
                position += 1;
                continue;
            };
            if at_start {
                let signature = self.signature(position, region.end.0);
                self.line(&format!(
                    "{:<48} ; signature {signature:016x}",
                    format!("b{position}:")
                ));
            }
            last_line = self.source_line(position, last_line);
            let operands: Vec<String> = instruction
                .operands()
                .iter()
                .map(|operand| self.operand(instruction, *operand, position))
                .collect();
            let text = join(instruction, &operands);
            let text = format!("  {position:>5}  {:<16} {text}", instruction.mnemonic());
            let source = self.excerpt(position);
            if source.is_empty() || source == last_excerpt || text.ends_with(source) {
                self.line(&text);
            } else {
                self.line(&format!("{text:<48} ; {source}"));
            }
            last_excerpt = source;
            at_start = instruction.opcode().kind() == Kind::End;
            position += if at_start { 2 } else { 1 };
        }
    }

    /// The part of its source line that the instruction comes from, if it is one and short.
    fn excerpt(&self, position: u32) -> &'p str {
        let debug = &self.program.debug;
        let Some((start, end)) = debug.span_at(position) else {
            return "";
        };
        let text = debug
            .source_text
            .get(start as usize..end as usize)
            .unwrap_or("");
        let is_long = text.chars().nth(MAX_EXCERPT_CHARS).is_some();
        if is_long || text.contains('\n') || self.lines.trimmed(start) == text {
            ""
        } else {
            text
        }
    }

    /// The signature of the block at `position`.
    fn signature(&self, mut position: u32, end: u32) -> u64 {
        while position < end {
            let word = self
                .program
                .code
                .get(position as usize)
                .copied()
                .unwrap_or(0);
            let kind = Instruction::decode(Word(word)).map(|i| i.opcode().kind());
            if kind == Some(Kind::End) {
                return self
                    .program
                    .code
                    .get(position as usize + 1)
                    .copied()
                    .unwrap_or(0);
            }
            position += 1;
        }
        0
    }

    /// Shows the file and the source line of the instruction, unless they were the last ones shown.
    fn source_line(&mut self, position: u32, last: (&'p str, u32)) -> (&'p str, u32) {
        let debug = &self.program.debug;
        let Some((start, _)) = debug.span_at(position) else {
            return last;
        };
        let file = debug.file_at(start);
        let line = self.lines.number(start);
        if file != last.0 {
            self.line(&format!("      in {file}"));
        }
        if (file, line) != last {
            self.line(&format!("{line:>5} | {}", self.lines.trimmed(start)));
        }
        (file, line)
    }

    fn register(&self, register: Reg, position: u32) -> String {
        match self.names.index(register, position) {
            Some(index) => format!("r{}:{}", register.0, self.program.debug.names[index].name),
            None => format!("r{}", register.0),
        }
    }

    fn operand(&self, instruction: Instruction, operand: Operand, position: u32) -> String {
        let program = self.program;
        match operand.value {
            OperandValue::Reg(register) => {
                // A name begins to hold after the instruction that gives the register its value.
                let after = position + u32::from(operand.name == "dst");
                self.register(register, after)
            }
            OperandValue::Offset(offset) => offset.0.to_string(),
            OperandValue::State(offset) => variable(program, program.state_record, ROOT, offset.0),
            OperandValue::Fixed(offset) => self.constant(instruction, offset.0),
            OperandValue::Immediate(value) => value.0.to_string(),
            OperandValue::Narrow(value) => value.0.to_string(),
            OperandValue::Short(offset) => offset.0.to_string(),
            OperandValue::Target(target) => match self.functions.get(&target) {
                Some(function) if instruction.opcode() == Opcode::Call => function.name.clone(),
                _ => format!("b{}", target.0),
            },
            OperandValue::Native(native) => Native::from_number(native.0)
                .map_or("?", Native::name)
                .to_owned(),
            OperandValue::Count(count) => count.0.to_string(),
            OperandValue::Words(words) => words.0.to_string(),
            OperandValue::Type(ty) => program.types.name(ty),
            OperandValue::Message(message) => program.message_name(message),
            OperandValue::Timer(timer) => program
                .timers
                .get(timer.0 as usize)
                .map_or("?".to_owned(), |t| t.name.clone()),
            OperandValue::Packing(packing) => match program.packings.get(packing.0 as usize) {
                Some(packing) => program.types.name(packing.ty),
                None => "?".to_owned(),
            },
        }
    }

    /// A word of the fixed area: a parameter's name, or what the constant is.
    fn constant(&self, instruction: Instruction, offset: u32) -> String {
        let program = self.program;
        let start = program.constants_offset().0;
        if offset < start {
            let first = crate::program::FIXED_START;
            return variable(program, program.params_record, first, offset);
        }
        let words = program
            .constants
            .get((offset - start) as usize..)
            .unwrap_or(&[]);
        match (instruction, words) {
            (Instruction::Address { .. }, [header, data @ ..]) => {
                let bytes = data.iter().flat_map(|word| word.to_le_bytes());
                let bytes: Vec<u8> = bytes.take(*header as u32 as usize).collect();
                format!("\"{}\" @{offset}", bytes.escape_ascii())
            }
            (_, [word, ..]) => format!("{} @{offset}", word.cast_signed()),
            _ => format!("@{offset}"),
        }
    }
}

/// The name of the word `offset` of a record that starts at `start`.
fn variable(program: &Program, record: TypeId, start: u32, offset: u32) -> String {
    let types = &program.types;
    let mut text = String::new();
    let (mut record, mut base) = (record, start);
    loop {
        let slots = types.walk(record);
        let after = slots.partition_point(|slot| base + slot.offset <= offset);
        let Some(index) = after.checked_sub(1) else {
            break;
        };
        let field = &types.fields(record)[index];
        if offset >= base + slots[index].offset + types.width(field.ty).max(1) {
            break;
        }
        // Writing to a String cannot fail.
        let _ = write!(
            text,
            "{}{}",
            if text.is_empty() { "" } else { "." },
            field.name
        );
        base += types.field_offset(record, index);
        record = field.ty;
        if base == offset && !types.is_in_place(record) {
            return text;
        }
    }
    if text.is_empty() {
        format!("@{offset}")
    } else {
        text
    }
}

/// The operands of an instruction in the way that people write them.
fn join(instruction: Instruction, operands: &[String]) -> String {
    match (instruction, operands) {
        (Instruction::Load { .. }, [dst, base, offset]) => format!("{dst}, [{base} + {offset}]"),
        (Instruction::Store { .. }, [base, src, offset]) => format!("[{base} + {offset}], {src}"),
        (Instruction::Field { .. }, [dst, base, offset]) => format!("{dst}, {base} + {offset}"),
        _ => operands.join(", "),
    }
}
