//! The warning about a container that is copied although the source does not show it.

use pasc_vm::types::{Type, TypeId, TypeTable};

use super::notes::{Owner, Value};
use super::path::Root;
use super::steps::{Step, Steps};
use super::trace::{Finding, Reason};
use crate::diagnostics::{Diagnostic, codes};

/// Whether a value of the type has a list, set or map in it.
pub(crate) fn has_containers(types: &TypeTable, ty: TypeId) -> bool {
    let is_container = |it: &Type| matches!(it, Type::List { .. }) || it.entries().is_some();
    let mut fields = types.fields(ty).iter();
    types.get(ty).is_some_and(is_container) || fields.any(|it| has_containers(types, it.ty))
}

/// The warning about the copy of a value, if it deserves one.
pub(super) fn warning(
    types: &TypeTable,
    steps: &Steps,
    value: &Value,
    finding: &Finding,
) -> Option<Diagnostic> {
    let span = value.span.filter(|_| has_containers(types, value.ty))?;
    let ty = types.name(value.ty);
    let warn = |message: String, hint: &str| {
        let hint = format!("{hint}; if the copy is intended, write `.copy()`");
        Diagnostic::new(&codes::IMPLICIT_COPY, span, message).hint(hint)
    };
    // What the handler has built or received has already cost as much as its copy.
    let is_paid = finding.root.is_in_arena() || finding.root == Root::Frozen || value.is_hidden;
    match finding.reason {
        Reason::Changed(step) => {
            let warning = match value.looped {
                Some(_) => warn(
                    format!(
                        "the loop first copies this `{ty}`, because it changes while the loop runs"
                    ),
                    "change only the current element, or collect the changes and make them after the loop",
                ),
                None => warn(
                    format!(
                        "this `{ty}` is copied, because it changes while its old value is still needed"
                    ),
                    "finish using the value before the change, or read only the parts that you need",
                ),
            };
            Some(match steps.all[step] {
                Step::Code(_, at) if at.start < at.end => warning.label(at, "it may change here"),
                _ => warning,
            })
        }
        Reason::Argument => Some(warn(
            format!(
                "this `{ty}` is copied, because the function that gets it changes the same variable"
            ),
            "let the function read it from that variable, or pass only the parts that it needs",
        )),
        Reason::Owned(Owner::Variable(..)) if !is_paid => Some(warn(
            format!("this `{ty}` is copied into a variable that changes"),
            "change the original in place, or store the variable back on every path before the original is read again",
        )),
        Reason::Owned(Owner::Caller) if !is_paid => Some(warn(
            format!("this `{ty}` is copied, because a large or recursive function returns it"),
            "return its key or index, or look it up in a small function",
        )),
        Reason::Owned(_) | Reason::Operand | Reason::Stored => None,
    }
}
