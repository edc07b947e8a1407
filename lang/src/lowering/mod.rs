//! Rewrites a typed program into the one that `codegen/` reads. Each file is a pass over the whole program.
//!
//! Constructs that can be spelt with others, such as patterns and lambdas, are already gone: `typing/` replaces them as it goes.

mod combined_handlers;
mod field_marks;
mod keys;
mod migrations;
mod stored_back;
mod watched;
mod watched_copies;

use pasc_vm::Value;
use pasc_vm::program::FieldDefault;
use pasc_vm::types::{Field, Type};

use crate::flow::changes::RunTimeChecks;
use crate::resolve::Names;
use crate::source::Span;
use crate::typed::Module;
pub(crate) use combined_handlers::add_handlers;

/// Runs the passes after [`add_handlers`], and moves the types and packings from `names` into the module.
pub(crate) fn finish(
    names: &mut Names<'_>,
    module: &mut Module,
    checks: RunTimeChecks,
    prebuilt: Vec<(Field, Value)>,
) -> Option<()> {
    let marks = field_marks::field_marks(module, &names.types);
    module.dropped.extend(marks);
    watched_copies::watch_copies(names, module, checks.copies)?;
    watched::watch_parts(names, module, checks.parts)?;
    add_prebuilt(names, module, prebuilt)?;
    module.types = std::mem::take(&mut names.types);
    module.packings = std::mem::take(&mut names.packed.list);
    keys::name_repeated_keys(module, names.basic.int);
    stored_back::read_from_places(module);
    Some(())
}

/// Adds the prebuilt constants to the record of the parameters, with their values as defaults.
fn add_prebuilt(
    names: &mut Names<'_>,
    module: &mut Module,
    prebuilt: Vec<(Field, Value)>,
) -> Option<()> {
    let mut fields = names.types.fields(module.params_record).to_vec();
    fields.extend(prebuilt.iter().map(|(field, _)| field.clone()));
    let name = "params".to_owned();
    let record = names.intern(Type::Record { name, fields }, Span::default())?;
    module.params_record = record;
    for (field, (_, value)) in (module.params.len() as u32..).zip(prebuilt) {
        module.defaults.push(FieldDefault {
            record,
            field,
            value,
        });
    }
    Some(())
}
