//! This binary, disassembled by `objdump`, which comes with every linker. Operands are in AT&T order: sources, then destination.

use std::process::Command;
use std::sync::LazyLock;

/// One instruction of the processor: mnemonic and operands.
pub(crate) type Line = (String, Vec<String>);

#[derive(Default)]
pub(crate) struct Function {
    pub(crate) name: String,
    pub(crate) lines: Vec<Line>,
    addresses: Vec<u64>,
}

impl Function {
    /// The line that a jump leads to, if it is in this function.
    pub(crate) fn target(&self, operand: &str) -> Option<usize> {
        let address = u64::from_str_radix(operand.split(' ').next()?, 16).ok()?;
        self.addresses.binary_search(&address).ok()
    }
}

/// The functions whose path contains this text. There is at least one.
pub(crate) fn functions(part: &str) -> Vec<&'static Function> {
    static ALL: LazyLock<Vec<Function>> = LazyLock::new(disassemble);
    let found: Vec<_> = ALL.iter().filter(|it| it.name.contains(part)).collect();
    assert!(!found.is_empty(), "there is no function {part}");
    found
}

fn disassemble() -> Vec<Function> {
    let objdump = Command::new("objdump")
        .args(["-d", "--demangle", "--no-show-raw-insn"])
        .arg(std::env::current_exe().expect("a path"))
        .output()
        .expect("objdump is installed");
    assert!(objdump.status.success(), "objdump failed");
    let mut functions = Vec::new();
    for line in String::from_utf8_lossy(&objdump.stdout).lines() {
        if let Some((_, name)) = line
            .strip_suffix(">:")
            .and_then(|header| header.split_once('<'))
        {
            functions.push(Function {
                name: name.to_owned(),
                ..Function::default()
            });
        } else if let (Some((address, code)), Some(function)) =
            (line.split_once(":\t"), functions.last_mut())
        {
            function.lines.push(parse(code));
            function
                .addresses
                .push(u64::from_str_radix(address.trim(), 16).expect("an address"));
        }
    }
    functions
}

pub(crate) fn parse(code: &str) -> Line {
    let code = code
        .trim_start_matches("addr32")
        .split('#')
        .next()
        .unwrap_or("")
        .trim();
    let (mnemonic, rest) = code.split_once(char::is_whitespace).unwrap_or((code, ""));
    let mut operands = vec![String::new()];
    let mut depth = 0;
    for letter in rest.trim().chars() {
        match letter {
            '(' => depth += 1,
            ')' => depth -= 1,
            _ => {}
        }
        match (letter, depth, operands.last_mut()) {
            (',', 0, _) => operands.push(String::new()),
            (letter, _, Some(last)) => last.push(letter),
            _ => {}
        }
    }
    (mnemonic.to_owned(), operands)
}

/// The 64-bit name of the register that an operand is.
pub(crate) fn register(operand: &str) -> Option<String> {
    let name = operand.strip_prefix('%')?;
    let short = name.trim_start_matches(['r', 'e']);
    Some(match (name.as_bytes(), short) {
        ([b'x', ..], _) => name.to_owned(),
        ([b'r', digit, ..], _) if digit.is_ascii_digit() => {
            name.trim_end_matches(['d', 'w', 'b']).to_owned()
        }
        (_, "al" | "ah" | "ax") => "rax".to_owned(),
        (_, "bl" | "bh" | "bx") => "rbx".to_owned(),
        (_, "cl" | "ch" | "cx") => "rcx".to_owned(),
        (_, "dl" | "dh" | "dx") => "rdx".to_owned(),
        (_, short) => format!("r{}", short.trim_end_matches('l')),
    })
}
