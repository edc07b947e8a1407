//! The variables of a process, with the words of memory that hold them.

use pasc_host::any_mode::AnyMode;
use pasc_vm::process::{Failure, Owner};
use pasc_vm::{Program, Value};
use serde::Serialize;

const MAX_WORDS_PER_VARIABLE: usize = 48;
const MAX_CHARACTERS: usize = 300;
/// Finding the owner of a word walks through the state, so both the walks and their length are bounded.
const MAX_SEARCHES: usize = 2_000;
const STEPS_PER_SEARCH: u64 = 5_000;

#[derive(Serialize)]
pub(crate) struct Variable {
    name: String,
    value: String,
    words: Vec<Word>,
}

#[derive(Serialize)]
struct Word {
    address: usize,
    /// The binary digits in each copy.
    copies: Vec<String>,
}

/// Lists each variable's own words, and then those of its contents that are not zero.
pub(crate) fn variables(
    program: &Program,
    process: &mut dyn AnyMode,
) -> Result<Vec<Variable>, Failure> {
    let Value::Record(values) = process.state()? else {
        return Ok(Vec::new());
    };
    let types = &program.types;
    let heap = (program.state_offset(0).0 + types.width(program.state_record)) as usize;
    let words = process.copies()[0];
    let used = (heap..words.len()).filter(|address| words[*address] != 0);
    let used: Vec<_> = used.take(MAX_SEARCHES).collect();
    let owner = |address| (address, process.owner(address, STEPS_PER_SEARCH));
    let owners: Vec<_> = used.into_iter().map(owner).collect();

    let copies = process.copies();
    let word = |address: usize| Word {
        address,
        copies: copies
            .iter()
            .map(|copy| format!("{:064b}", copy[address]))
            .collect(),
    };
    let fields = types.fields(program.state_record).iter().zip(values);
    let variables = fields.enumerate().map(|(index, (field, value))| {
        let start = program.state_offset(index).0 as usize;
        let own = start..start + types.width(field.ty) as usize;
        let variable = Owner::Variable(field.name.clone());
        let contents = owners.iter().filter(|(_, owner)| *owner == variable);
        let addresses = own.chain(contents.map(|(address, _)| *address));
        let value = value.display(types, field.ty);
        Variable {
            name: field.name.clone(),
            value: value.chars().take(MAX_CHARACTERS).collect(),
            words: addresses.take(MAX_WORDS_PER_VARIABLE).map(word).collect(),
        }
    });
    Ok(variables.collect())
}
