//! Renames a symbol in all programs of a project.
//!
//! No rule here says which names clash. The changed programs are checked again instead, and the rename is refused unless
//! they have no new error and every use of the old and the new name still stands for the same declaration.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::context::is_word_character;
use super::index::{Index, Mention, Origin, Place};
use super::references::{Project, Search};
use super::repair::syntax_errors;
use crate::source::Lines;
use crate::syntax::{Token, lex};

/// The replacement of some bytes.
#[derive(Clone, Debug)]
pub struct Edit {
    /// The bytes.
    pub range: Range<usize>,
    /// What replaces them.
    pub text: String,
}

/// What a rename does.
#[derive(Clone, Debug, Default)]
pub struct Rename {
    /// The edits of each file that changes, in ascending order.
    pub edits: BTreeMap<usize, Vec<Edit>>,
    /// Sentences that say where the old name is still known outside the source.
    pub warnings: BTreeSet<String>,
}

impl Project<'_> {
    /// The bytes of the name at an offset, or a sentence that says why it cannot be renamed.
    pub fn prepare_rename(&self, file: usize, offset: usize) -> Result<Range<usize>, String> {
        let (name, range) = self.word(file, offset).ok_or(NO_NAME)?;
        self.check_renamable(name, file, &self.search(file, range.start, &[name]))?;
        Ok(range)
    }

    /// The edits that give the name at an offset a new name, or a sentence that says why there are none.
    pub fn rename(&self, file: usize, offset: usize, new: &str) -> Result<Rename, String> {
        let (old, range) = self.word(file, offset).ok_or(NO_NAME)?;
        let validity = check_name(old, new);
        let names = [old, if validity.is_ok() { new } else { old }];
        let search = self.search(file, range.start, &names);
        self.check_renamable(old, file, &search)?;
        validity?;
        if old == new {
            return Ok(Rename::default());
        }
        let globals = search.indices.values().flat_map(|index| &index.globals);
        let globals = globals.filter(|(mention, _)| search.mentions.contains(mention));
        let warnings = globals.flat_map(|(_, it)| it.exposure.warnings(it.kind, old));
        let change = Change {
            project: self,
            search: &search,
            names,
            edits: self.edits(&search, names),
        };
        change
            .verify()
            .map_err(|reason| format!("cannot rename `{old}` to `{new}`: {reason}"))?;
        Ok(Rename {
            edits: change.edits,
            warnings: warnings.collect(),
        })
    }

    /// Refuses a symbol that is not the project's own, or whose uses may not all be known.
    fn check_renamable(&self, name: &str, file: usize, search: &Search) -> Result<(), String> {
        let is_clean = |place: &Place| {
            search.indices.iter().any(|(number, index)| {
                let mut files = self.programs[*number].iter();
                index.errors.is_empty() && files.any(|it| place.file == Origin::Own(it.1))
                    || index.links.iter().any(|(used, _)| used.place == *place)
            })
        };
        let is_local = search.is_local();
        let can_be_use = |place: &&Place| match place.file {
            Origin::Own(other) => !is_local || other == file,
            Origin::Library(_) => false,
        };
        for index in search.indices.values() {
            let Some((place, error)) = index.errors.first() else {
                continue;
            };
            let mut unknown = index.unresolved.iter().filter(can_be_use);
            if index.is_repaired || unknown.any(|it| self.is_at(it, name) && !is_clean(it)) {
                let (place, error) = (self.describe(place), &error.message);
                return Err(format!(
                    "an error may hide uses of `{name}`, so fix it first: {place}: {error}"
                ));
            }
        }
        match search.mentions.last().map(|mention| &mention.place.file) {
            None => Err(format!(
                "`{name}` cannot be renamed: it is built in, or it is a module, which is named after its file"
            )),
            Some(Origin::Library(module)) => Err(format!(
                "`{name}` cannot be renamed, because `std.{module}` of the standard library declares this name"
            )),
            Some(Origin::Own(_)) => Ok(()),
        }
    }

    fn is_at(&self, place: &Place, name: &str) -> bool {
        let rest = match place.file {
            Origin::Own(file) => self.texts[file].get(place.offset..),
            Origin::Library(_) => None,
        };
        let rest = rest.and_then(|rest| rest.strip_prefix(name));
        rest.is_some_and(|rest| !rest.starts_with(is_word_character))
    }

    /// A place as a message shows it.
    fn describe(&self, place: &Place) -> String {
        match &place.file {
            Origin::Own(file) => {
                let line = Lines::new(self.texts[*file]).line(place.offset as u32);
                format!("{}:{line}", self.labels[*file])
            }
            Origin::Library(module) => format!("`std.{module}`"),
        }
    }

    /// Where a field and a variable share one word, as in `Task { name }`, the edit spells out both.
    fn edits(&self, search: &Search, [old, new]: [&str; 2]) -> BTreeMap<usize, Vec<Edit>> {
        let links = search.indices.values().flat_map(|index| &index.links);
        let fields: BTreeSet<&Place> = links
            .filter_map(|(used, _)| used.is_field.then_some(&used.place))
            .collect();
        let (mut edits, mut lexed) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::new());
        for Mention { place, is_field } in &search.mentions {
            let Origin::Own(file) = place.file else {
                continue;
            };
            let tokens = lexed
                .entry(file)
                .or_insert_with(|| lex(self.texts[file]).tokens);
            let (before, rest) = tokens.split_at(tokens.partition_point(|it| it.0 < place.offset));
            let is_shorthand = fields.contains(place)
                && !matches!(before.last(), Some((_, Token::Dot, _)))
                && !matches!(rest.get(1), Some((_, Token::Colon, _)));
            let (field, value) = if *is_field { (new, old) } else { (old, new) };
            let (start, text) = match before.last() {
                _ if !is_shorthand => (place.offset, new.to_owned()),
                Some(&(start, Token::Var, _)) => (start, format!("{field}: var {value}")),
                _ => (place.offset, format!("{field}: {value}")),
            };
            let range = start..place.offset + old.len();
            edits.entry(file).or_default().push(Edit { range, text });
        }
        edits
    }
}

const NO_NAME: &str = "there is no name at the cursor";

/// Refuses a new name that cannot stand where the old one does.
fn check_name(old: &str, new: &str) -> Result<(), String> {
    let is_upper = |name: &str| name.starts_with(char::is_uppercase);
    let is_word = new.chars().all(is_word_character) && !new.starts_with(char::is_numeric);
    let problem = if !is_word || ["", "_"].contains(&new) {
        "is not a name; use ASCII letters, digits and `_`, and do not start with a digit"
    } else if is_upper(old) && !is_upper(new) {
        "must start with a capital letter, as all types and variants do"
    } else if !is_upper(old) && is_upper(new) {
        "must start with a small letter; only types and variants start with a capital"
    } else if !is_upper(new) && !syntax_errors(&format!("const {new}: int = 0")).is_empty() {
        "is a keyword"
    } else {
        return Ok(());
    };
    Err(format!("`{new}` {problem}"))
}

/// A rename that has yet to be verified.
struct Change<'a> {
    project: &'a Project<'a>,
    search: &'a Search,
    /// The old and the new name.
    names: [&'a str; 2],
    edits: BTreeMap<usize, Vec<Edit>>,
}

impl Change<'_> {
    /// Checks the programs again with the edits, and says what they would break.
    fn verify(&self) -> Result<(), String> {
        let mut changed = BTreeMap::new();
        for (file, edits) in &self.edits {
            let text = changed
                .entry(*file)
                .or_insert(self.project.texts[*file].to_owned());
            for edit in edits.iter().rev() {
                text.replace_range(edit.range.clone(), &edit.text);
            }
        }
        let mut after = self.project.clone();
        for (file, text) in &changed {
            after.texts[*file] = text;
        }
        for (number, old) in &self.search.indices {
            let new = Index::new(&after.programs[*number], &after.texts, &self.names);
            // No edit adds a line, so an old error keeps its description.
            let known = old
                .errors
                .iter()
                .map(|(place, it)| (self.project.describe(place), it.code.number));
            let known: BTreeSet<_> = known.collect();
            for (place, error) in &new.errors {
                let place = after.describe(place);
                if !known.contains(&(place.clone(), error.code.number)) {
                    return Err(format!(
                        "it would cause an error in {place}: {}",
                        error.message
                    ));
                }
            }
            let moved =
                |(used, declared): &(Mention, Mention)| (self.moved(used), self.moved(declared));
            let expected: BTreeSet<_> = old.links.iter().map(moved).collect();
            if let Some((used, _)) = expected.symmetric_difference(&new.links).next() {
                let place = after.describe(&used.place);
                return Err(format!("a name in {place} would then mean something else"));
            }
        }
        Ok(())
    }

    /// Where a name is after the edits. An edit of a shorthand starts with the field, and ends with the variable.
    fn moved(&self, mention: &Mention) -> Mention {
        let mut moved = mention.clone();
        let edits = match mention.place.file {
            Origin::Own(file) => self.edits.get(&file).map_or(&[][..], Vec::as_slice),
            Origin::Library(_) => &[],
        };
        let offset = mention.place.offset;
        let (before, rest) = edits.split_at(edits.partition_point(|edit| edit.range.end <= offset));
        let within = match rest.first().filter(|edit| edit.range.contains(&offset)) {
            Some(edit) if mention.is_field => edit.range.start,
            Some(edit) => {
                let name = self.names[usize::from(self.search.mentions.contains(mention))];
                edit.range.start + edit.text.len() - name.len()
            }
            None => offset,
        };
        moved.place.offset = before
            .iter()
            .fold(within, |at, edit| at + edit.text.len() - edit.range.len());
        moved
    }
}
