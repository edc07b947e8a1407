//! Prints the instructions of handlers and functions, with names in place of registers, offsets and positions.

use super::allocations::TypeIndex;
use super::distinct::{self, ranked};
use super::names::{self, Naming};
use super::shapes::{Inference, Shape, Shapes};
use super::statements::Statements;
use super::values::{Flow, Functions};
use super::{library, types};
use pasc_vm::Program;
use pasc_vm::instructions::{Instruction, Opcode, OperandValue};
use pasc_vm::natives::{FIRST_EXTENSION, Native};
use pasc_vm::program::abi::MUST_SYNC;
use pasc_vm::program::debugging::RegisterNames;
use pasc_vm::program::{Function, Handler, HandlerKind, Region};
use pasc_vm::types::TypeId;
use std::collections::{BTreeMap, BTreeSet};

/// Prints the code of one program, and notes what that code mentions.
pub(super) struct Printer<'p> {
    program: &'p Program,
    pub(super) source: Statements,
    registers: RegisterNames,
    functions: Functions<'p>,
    /// By the position of their code.
    function_names: BTreeMap<u32, String>,
    index: TypeIndex<'p>,
    pub(super) mentioned_types: BTreeSet<TypeId>,
    /// The parameters and prebuilt constants.
    pub(super) mentioned_constants: BTreeSet<String>,
    /// Whether each line starts with its [`Printer::machine_instruction`].
    pub(super) shows_registers: bool,
}

/// A region after its analysis.
pub(super) struct Code {
    pub(super) flow: Flow,
    shapes: Shapes,
    pub(super) values: Vec<String>,
    pub(super) labels: Vec<Option<String>>,
    pub(super) statements: Vec<Option<usize>>,
}

/// The lines of a handler or function, with the library's inlined code and without it.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Part {
    pub(super) full: Vec<String>,
    pub(super) short: Vec<String>,
}

impl Part {
    fn push(&mut self, line: String) {
        self.full.push(line.clone());
        self.short.push(line);
    }
}

impl<'p> Printer<'p> {
    pub(super) fn new(program: &'p Program) -> Self {
        let functions = &program.functions;
        let starts = || functions.iter().map(|function| function.region.start.0);
        let names = distinct::functions(program);
        let mut printer = Printer {
            program,
            source: Statements::of(&program.debug.source_text),
            registers: RegisterNames::new(&program.debug),
            functions: starts().zip(functions).collect(),
            function_names: starts().zip(names.iter().cloned()).collect(),
            index: TypeIndex::new(program),
            mentioned_types: BTreeSet::new(),
            mentioned_constants: BTreeSet::new(),
            shows_registers: false,
        };
        let names = Vec::from_iter(names.iter().map(String::as_str));
        let names = ranked(&names, |index| printer.function(&functions[index]).full);
        printer.function_names = starts().zip(names).collect();
        printer
    }

    pub(super) fn handler(&mut self, title: String, handler: &Handler) -> Part {
        let program = self.program;
        let message = match handler.kind {
            HandlerKind::Message(message) => program.message_record(message),
            HandlerKind::Timer(timer) => {
                program.timers.get(timer.0 as usize).map(|timer| timer.key)
            }
            HandlerKind::Upgrade => program.lifetime.old,
            _ => None,
        };
        let mut part = Part::default();
        part.push(title);
        if let Some(guard) = handler.guard {
            self.region("guard", guard, message, None, &mut part);
        }
        self.region("body", handler.body, message, None, &mut part);
        part
    }

    /// A function's title and lines.
    pub(super) fn function(&mut self, function: &Function) -> Part {
        let parameters = Vec::from_iter(function.params.iter().map(|parameter| {
            let var = if parameter.changeable { "var " } else { "" };
            format!("{var}{}", self.type_name(parameter.ty))
        }));
        let result = function
            .result
            .map(|ty| format!(" -> {}", self.type_name(ty)));
        let name = &self.function_names[&function.region.start.0];
        let title = format!(
            "function {name}({}){}",
            parameters.join(", "),
            result.unwrap_or_default()
        );
        let mut part = Part::default();
        part.push(title);
        self.region("body", function.region, None, Some(function), &mut part);
        part
    }

    fn region(
        &mut self,
        title: &str,
        region: Region,
        message: Option<TypeId>,
        function: Option<&Function>,
        part: &mut Part,
    ) {
        let program = self.program;
        let parameter_count = function.map_or(0, |function| function.params.len());
        let flow = Flow::new(program, &self.functions, region, parameter_count);
        let statements = Vec::from_iter(flow.lines.iter().map(|line| {
            // `halt` carries the position of the last statement or variable, which any edit can replace.
            let span = program
                .debug
                .span_at(line.position)
                .filter(|_| line.instruction.opcode() != Opcode::Halt);
            self.source.index_at(span.filter(|(_, end)| *end > 0)?.0)
        }));
        let inference = Inference {
            program,
            functions: &self.functions,
            index: &self.index,
            message,
            function,
        };
        let shapes = inference.run(&flow);
        let naming = Naming {
            program,
            registers: &self.registers,
            flow: &flow,
            shapes: &shapes,
            statements: &statements,
        };
        let values = naming.values();
        let labels = names::labels(&flow, &self.source, &statements);
        let mut code = Code {
            statements,
            flow,
            shapes,
            values,
            labels,
        };

        part.push(format!("  {title}{}:", code.parameters(parameter_count)));
        let calls = library::inlined(program, &code.flow);
        part.full.extend(self.lines(&mut code, &[]));
        part.short.extend(self.lines(&mut code, &calls));
    }

    pub(super) fn instruction(&mut self, code: &Code, index: usize) -> String {
        let line = &code.flow.lines[index];
        let mut reads = line.reads.iter().map(|value| code.values[*value].clone());
        let mut operands = Vec::new();
        for operand in line.instruction.operands() {
            operands.extend(match (operand.value, line.instruction) {
                (OperandValue::Reg(_), _) if operand.name == "dst" => None,
                (OperandValue::Reg(_), Instruction::Call { .. }) => None,
                (OperandValue::Reg(_), _) => reads.next(),
                // The names of the values say what these counts do.
                (OperandValue::Count(_), Instruction::Call { .. }) => {
                    Some(Vec::from_iter(&mut reads).join(", "))
                }
                (
                    OperandValue::Count(_),
                    Instruction::Attempt { .. } | Instruction::Detach { .. },
                ) => None,
                (OperandValue::Short(stride), _)
                    if operand.name == "stride" && self.has_stride(code, index, stride.0) =>
                {
                    None
                }
                (value, _) => Some(self.operand(code, index, operand.name, value)),
            });
        }
        let result = line.writes.map(|value| code.values[value].as_str());
        layout(line.instruction.mnemonic(), result, &operands)
    }

    /// The position of an instruction, and the instruction with its registers and offsets.
    pub(super) fn machine_instruction(&mut self, code: &Code, index: usize) -> String {
        let line = &code.flow.lines[index];
        let mut operands = Vec::new();
        for operand in line.instruction.operands() {
            operands.push(match operand.value {
                OperandValue::Offset(offset) => offset.0.to_string(),
                OperandValue::Short(number) => number.0.to_string(),
                OperandValue::Immediate(number) => number.0.to_string(),
                OperandValue::Narrow(number) => number.0.to_string(),
                OperandValue::Words(size) => size.0.to_string(),
                OperandValue::State(offset) => format!("@{}", offset.0),
                OperandValue::Fixed(offset) => format!("@{}", offset.0),
                OperandValue::Target(target) => target.0.to_string(),
                value => self.operand(code, index, operand.name, value),
            });
        }
        let mnemonic = line.instruction.mnemonic();
        format!("{:>7}  {mnemonic} {}", line.position, operands.join(", "))
    }

    /// Whether the elements that a line accesses are as wide as it says. They always are in verified code.
    fn has_stride(&self, code: &Code, index: usize, stride: u8) -> bool {
        let path = code.shapes.paths[index].as_ref();
        path.is_some_and(|path| self.program.types.width(path.root) == u32::from(stride))
    }

    fn operand(&mut self, code: &Code, index: usize, name: &str, value: OperandValue) -> String {
        let program = self.program;
        let line = &code.flow.lines[index];
        let path = code.shapes.paths[index].as_ref();
        match (value, path) {
            (OperandValue::Offset(_) | OperandValue::Short(_), Some(path)) if name == "offset" => {
                let root = self.type_name(path.root);
                path.fields
                    .iter()
                    .fold(root, |text, field| text + "." + field)
            }
            (OperandValue::State(_), Some(path)) => path.dotted(),
            (OperandValue::State(offset), None) if offset.0 == MUST_SYNC => {
                "(must sync)".to_owned()
            }
            (OperandValue::State(offset), None) => format!("@{}", offset.0),
            (OperandValue::Fixed(_), Some(path)) => {
                self.mentioned_constants
                    .extend(path.fields.first().cloned());
                self.mentioned_types.insert(path.ty);
                path.dotted()
            }
            (OperandValue::Fixed(offset), None) => {
                self.constant(offset.0, line.instruction.opcode() == Opcode::Address)
            }
            (OperandValue::Immediate(value), _) => self.number(code, index, value.0),
            (OperandValue::Narrow(value), _) => self.number(code, index, value.0.into()),
            (OperandValue::Words(size), _) => {
                match line.writes.and_then(|value| code.shapes.shapes[value]) {
                    Some(Shape::Address(ty)) if program.types.width(ty).max(1) == size.0 => {
                        self.type_name(ty)
                    }
                    _ => size.0.to_string(),
                }
            }
            (OperandValue::Target(_), _) if line.target == Some(index + 1) => "next".to_owned(),
            (OperandValue::Target(target), _) => {
                let function = self
                    .function_names
                    .get(&target.0)
                    .filter(|_| line.instruction.opcode() == Opcode::Call);
                let name = code.labels[index].as_ref().or(function);
                name.cloned().unwrap_or_else(|| format!("@{}", target.0))
            }
            (OperandValue::Native(which), _) => match Native::from_number(which.0) {
                Some(Native::Extension) => format!(
                    "extension {}",
                    self.constant(which.0 - FIRST_EXTENSION, true)
                ),
                Some(native) => native.name().to_owned(),
                None => format!("@{}", which.0),
            },
            (OperandValue::Type(ty), _) => self.type_name(ty),
            (OperandValue::Message(message), _) => program.message_name(message),
            (OperandValue::Timer(timer), _) => program
                .timers
                .get(timer.0 as usize)
                .map_or("?", |timer| &timer.name)
                .to_owned(),
            (OperandValue::Packing(packing), _) => types::packing_name(program, packing),
            (OperandValue::Offset(offset), _) => offset.0.to_string(),
            (OperandValue::Short(number), _) => number.0.to_string(),
            (OperandValue::Count(count), _) => count.0.to_string(),
            (OperandValue::Reg(register), _) => format!("r{}", register.0),
        }
    }

    fn type_name(&mut self, ty: TypeId) -> String {
        self.mentioned_types.insert(ty);
        self.program.types.name(ty)
    }

    /// A number, or the variant that it stands for.
    fn number(&mut self, code: &Code, index: usize, number: i32) -> String {
        let line = &code.flow.lines[index];
        let value = line.reads.first().copied().or(line.writes);
        if let Some(Shape::Tag(ty)) = value.and_then(|value| code.shapes.shapes[value])
            && let Ok(index) = usize::try_from(number)
            && let Some(variant) = self.program.types.variants(ty).get(index)
        {
            return format!("{}.{}", self.type_name(ty), variant.name);
        }
        number.to_string()
    }

    /// The number or string at an offset of the fixed area.
    fn constant(&self, offset: u32, is_string: bool) -> String {
        let index = offset.checked_sub(self.program.constants_offset().0);
        match index.and_then(|index| self.program.constants.get(index as usize..)) {
            Some([header, data @ ..]) if is_string => {
                let bytes = data.iter().flat_map(|word| word.to_le_bytes());
                let bytes = Vec::from_iter(bytes.take(*header as u32 as usize));
                format!("\"{}\"", bytes.escape_ascii())
            }
            Some([word, ..]) => word.cast_signed().to_string(),
            _ => format!("@{offset}"),
        }
    }
}

impl Code {
    /// The names of a function's parameters in brackets, or nothing if it has none.
    fn parameters(&self, count: usize) -> String {
        if count == 0 {
            return String::new();
        }
        let mut names = vec!["_"; count];
        for (value, name) in self.flow.values.iter().zip(&self.values) {
            if value.is_parameter {
                names[usize::from(value.register.0)] = name;
            }
        }
        format!("({})", names.join(", "))
    }
}

/// An instruction as a listing shows it. The operands are in the order of the table, without the result.
pub(super) fn layout(mnemonic: &str, result: Option<&str>, operands: &[String]) -> String {
    let operands = match (mnemonic, operands) {
        ("load", [base, offset]) => format!("[{base} + {offset}]"),
        ("store", [base, value, offset]) => format!("[{base} + {offset}], {value}"),
        ("field", [base, offset]) => format!("{base} + {offset}"),
        ("native" | "call", [arguments @ .., name]) => format!("{name}({})", arguments.join(", ")),
        _ => operands.join(", "),
    };
    let result = result.map(|name| format!("{name} = ")).unwrap_or_default();
    let gap = if operands.is_empty() { "" } else { " " };
    format!("{result}{mnemonic}{gap}{operands}")
}
