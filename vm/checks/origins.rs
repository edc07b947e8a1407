//! Follows every value through a function of the lockstep dispatcher, and finds any that passes from one lane to the other.

use crate::disassembly::{Function, Line, register};
use std::collections::{BTreeMap, BTreeSet};

/// What a value was made from, as a set of bits. A loaded word has the origin of its address.
pub(crate) type Origin = u8;
pub(crate) const A: Origin = 1;
pub(crate) const B: Origin = 2;
const SUM: Origin = 4;
/// Whatever an earlier function left in a register.
const LEFT_OVER: Origin = 8;

const ARGUMENTS: [(&str, Origin); 5] = [("rdi", A), ("rsi", B), ("rdx", A), ("r8", B), ("r9", SUM)];

/// The origins of registers and of words on the stack.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Origins(BTreeMap<String, Origin>);

impl Origins {
    fn of(&self, operand: &str) -> Origin {
        match register(operand) {
            Some(name) if name == "rip" || name == "rsp" => 0,
            Some(name) => self.0.get(&name).copied().unwrap_or(LEFT_OVER),
            None if operand.ends_with("(%rsp)") => self.0.get(operand).copied().unwrap_or(0),
            None => {
                let parts = operand
                    .split(['(', ',', ')'])
                    .skip(1)
                    .filter(|part| part.starts_with('%'));
                parts.fold(0, |all, part| all | self.of(part))
            }
        }
    }

    fn set(&mut self, operand: &str, origin: Origin) {
        self.0.insert(
            register(operand).unwrap_or_else(|| operand.to_owned()),
            origin,
        );
    }

    /// Follows an instruction that is no jump. Returns the lane whose memory it writes, if any.
    fn follow(&mut self, (name, operands): &Line) -> Result<Origin, &'static str> {
        let is = |prefixes: &[&str]| prefixes.iter().any(|prefix| name.starts_with(prefix));
        let mut read: Vec<&str> = operands.iter().map(String::as_str).collect();
        let mut written = vec![*read.last().expect("an operand, which may be empty")];
        if is(&["cmp", "test", "push", "nop", "cs", "data16", "cltq"])
            || name == "bt"
            || read == ["%ax", "%ax"]
        {
            return Ok(0);
        } else if is(&["pop"]) {
            self.set(written[0], LEFT_OVER);
            return Ok(0);
        } else if is(&["call"]) {
            // A cursor is two arguments. The optimiser drops the second for instructions without operands.
            let has_one = ["::keep::<", "::track::<"]
                .iter()
                .any(|name| read[0].contains(name));
            (read, written) = (
                vec!["%rdi", if has_one { "%rdi" } else { "%rsi" }],
                vec!["%rax", "%rdx"],
            );
        } else if is(&["cqto"]) {
            (read, written) = (vec!["%rax"], vec!["%rdx"]);
        } else if is(&["div", "idiv", "mul", "imul"]) && read.len() == 1 {
            read.push("%rax");
            written = vec!["%rax", "%rdx"];
        } else if is(&["xor", "pxor", "sbb"]) && read[0] == read[1] {
            read.clear();
        } else if is(&["mov", "lea", "set", "tzcnt", "bsf"]) && !is_memory(written[0])
            || read.len() == 3 && is(&["imul"])
            // These replace the float in their target.
            || is(&["sqrtsd", "cvtsi2sd"])
        {
            read.pop();
        }
        let origin = match read.iter().fold(0, |all, operand| all | self.of(operand)) {
            all if all & LEFT_OVER != 0 => return Err("uses what another function left"),
            all if all & SUM != 0 && (is_memory(written[0]) || is(&["call"])) => {
                return Err("gives the signature to a lane");
            }
            all if all & SUM != 0 => SUM,
            all if all == A | B => return Err("mixes the lanes"),
            all => all,
        };
        if is_memory(written[0]) {
            return Ok(origin);
        }
        if is(&["call"]) {
            for name in ["%rcx", "%rsi", "%rdi", "%r8", "%r9", "%r10", "%r11"] {
                self.set(name, LEFT_OVER);
            }
        }
        written.iter().for_each(|operand| self.set(operand, origin));
        Ok(0)
    }
}

fn is_memory(operand: &str) -> bool {
    operand.contains('(') && !operand.ends_with("(%rsp)")
}

/// Follows all paths. Returns the lanes whose memory the function itself writes, or what is wrong.
pub(crate) fn written_lanes(function: &Function) -> Result<Origin, String> {
    let start = Origins(
        ARGUMENTS
            .map(|(name, origin)| (name.to_owned(), origin))
            .into(),
    );
    let (mut open, mut seen, mut written) = (vec![(0, start)], BTreeSet::new(), 0);
    while let Some((at, mut origins)) = open.pop() {
        if !seen.insert((at, origins.clone())) {
            continue;
        }
        let line @ (name, operands) = &function.lines[at];
        let wrong = |what: &str| format!("{}: {line:?} {what}", function.name);
        let panics =
            name == "call" && (operands[0].starts_with('*') || operands[0].contains("<core::"));
        if name.starts_with('j') {
            let goes_on = ["*", "::start>", "::second"]
                .iter()
                .any(|part| operands[0].contains(part));
            match function.target(&operands[0]) {
                Some(to) => open.push((to, origins.clone())),
                None if goes_on
                    && ARGUMENTS
                        .iter()
                        .any(|(name, origin)| origins.0[*name] != *origin) =>
                {
                    return Err(wrong("passes on a value of the wrong lane"));
                }
                None => {}
            }
        } else if panics || name == "ret" || name == "ud2" {
            continue;
        } else {
            written |= origins.follow(line).map_err(wrong)?;
        }
        if name != "jmp" {
            open.push((at + 1, origins));
        }
    }
    Ok(written)
}

#[test]
fn each_way_to_pass_a_value_is_found() {
    for (code, expected) in [
        ("mov (%rdi),%rax; mov %rax,(%rsi); ret", "mixes the lanes"),
        (
            "mov (%rdx),%eax; mov %eax,8(%rsp); mov 8(%rsp),%ecx; mov (%rsi,%rcx,8),%rax; ret",
            "mixes the lanes",
        ),
        ("xor %r10,(%rsi); ret", "another function left"),
        ("sqrtsd %xmm1,%xmm0; ret", "another function left"),
        (
            "cvtsi2sdq (%rdi),%xmm0; movq %xmm0,(%rsi); ret",
            "mixes the lanes",
        ),
        ("mov %r9,(%rsi); ret", "the signature to a lane"),
        ("lea 8(%rdx),%r8; jmp *(%rcx,%rax,8)", "of the wrong lane"),
    ] {
        let mut function = Function::default();
        function.lines = code.split(';').map(crate::disassembly::parse).collect();
        let found = written_lanes(&function);
        assert!(
            found.as_ref().is_err_and(|what| what.ends_with(expected)),
            "{code}: {found:?}"
        );
    }
}
