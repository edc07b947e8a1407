//! Notices a table that is not shaped like the earlier ones of its input.

use crate::read::Shape;
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::spelling::{cited, names::alike};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// For each input: the last file with each set of columns.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Shapes(BTreeMap<String, Vec<Shape>>);

impl Shape {
    fn columns_beyond(&self, other: &Shape) -> Vec<String> {
        let is_shared = |own: &&String| other.columns.iter().any(|it| alike(it, own));
        let further = self.columns.iter().filter(|own| !is_shared(own));
        further.map(|name| cited(name)).collect()
    }

    fn has_columns_of(&self, other: &Shape) -> bool {
        self.columns == other.columns
            || self.columns_beyond(other).is_empty() && other.columns_beyond(self).is_empty()
    }
}

impl Shapes {
    pub(crate) fn add(&mut self, input: &str, file: &str, shape: &Shape) -> Option<Doubt> {
        let earlier = self.0.entry(input.to_owned()).or_default();
        let doubt = match earlier.iter().position(|it| it.has_columns_of(shape)) {
            Some(index) => {
                let ends = [&earlier.remove(index), shape].map(|it| it.ends_with_break);
                (ends == [Some(true), Some(false)]).then(|| {
                    let text = format!(
                        "{file} seems to be cut off, because it ends inside a line, and the file before it did not"
                    );
                    Doubt::new(Cause::CutOff, Place::file(file), text).with_advice("export it again")
                })
            }
            None => earlier
                .last()
                .map(|last| changed_columns(file, last, shape)),
        };
        earlier.push(shape.clone());
        doubt
    }
}

fn changed_columns(file: &str, old: &Shape, new: &Shape) -> Doubt {
    let changes = [
        ("has gained", new.columns_beyond(old)),
        ("has lost", old.columns_beyond(new)),
    ];
    let changes = changes.iter().filter(|(_, names)| !names.is_empty());
    let changes = changes.map(|(verb, names)| format!("{verb} {}", names.join(", ")));
    let text = format!(
        "{file} has other columns than the earlier files of its input: it {}",
        Vec::from_iter(changes).join(" and ")
    );
    Doubt::new(Cause::ChangedColumns, Place::file(file), text)
        .with_advice("check that the others still mean the same")
}
