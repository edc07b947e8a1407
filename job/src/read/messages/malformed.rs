//! Turns a malformed record into the message of `--malformed-as`.

use super::find_message;
use crate::read::records::Malformed;
use pasc_traces::convert::{Context, Origin, Typed};
use pasc_traces::options::FieldOptions;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_traces::plan::Rules;
use pasc_traces::plan::provenance::Fact;
use pasc_traces::records::fields::Fields;
use pasc_vm::Program;
use pasc_vm::types::{Type, TypeId, TypeTable};

pub(super) struct MalformedAs {
    pub(super) message: TypeId,
    /// These fill each field from a [`Fact`], or with its default.
    rules: Rules,
}

impl MalformedAs {
    /// Refuses a message that cannot be filled. `given` has the columns that the options name.
    pub(super) fn new(program: &Program, name: &str, given: &Rules) -> Result<MalformedAs, Phrase> {
        let types = &program.types;
        let message = find_message(program, name)?;
        let context = Context::of(program, Origin::Trace);
        let mut options = FieldOptions::default();
        for (index, field) in types.fields(message).iter().enumerate() {
            let column = &given.table(types, message).columns[index];
            let source = match column.fact {
                Some(_) => column.wanted().to_owned(),
                None => format!("@{}", field.name),
            };
            let name = format!("{}.{}", types.name(message), field.name);
            match Fact::of_column(&source) {
                Some(fact) if holds(types, field.ty, fact) => options.columns.push((name, source)),
                Some(fact) => {
                    let fitting = if fact == Fact::Line { "int" } else { "text" };
                    return Err(phrase!(
                        "`{name}` cannot hold `{source}`; declare it as `{fitting}`"
                    ));
                }
                None if context.is_required(message, index) => {
                    return Err(phrase!(
                        "nothing fills `{name}`; choose `@file`, `@line`, `@text` or `@reason`, as in {}, or give the field a default",
                        setting("column", format!("{name}=@text"))
                    ));
                }
                None => {}
            }
        }
        Ok(MalformedAs {
            message,
            rules: Rules::of_file(program, &options),
        })
    }

    pub(super) fn push_body(
        &mut self,
        program: &Program,
        file: &str,
        record: Malformed,
        out: &mut Vec<u8>,
    ) -> Option<()> {
        let provenance = self.rules.provenance.get_mut();
        provenance.start_record(record.line, &record.text);
        file.clone_into(&mut provenance.file);
        provenance.reason = record.reason.plain().to_owned();
        let context = Context::of(program, Origin::Trace);
        Typed::new(&context, self.message, out)
            .open_record(&self.rules, &Fields::Listed(&[]))
            .ok()
    }
}

fn holds(types: &TypeTable, ty: TypeId, fact: Fact) -> bool {
    let content = match types.get(ty) {
        Some(Type::Option { value }) => types.get(*value),
        other => other,
    };
    matches!(
        (content, fact),
        (Some(Type::Text | Type::Bytes), _) | (Some(Type::Int), Fact::Line)
    )
}
