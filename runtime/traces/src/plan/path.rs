//! Finds the value that an option names: by its name, by the number of its column, or by a path such as `data.object.id`.

use super::binding::{Binding, Tolerance, Wanted};
use super::spellings::Clash;
use crate::phrase;
use crate::phrase::{Phrase, option};
use crate::records::fields::{Fields, Parts, Value};
use crate::records::members::{Member, Raw, listed};
use crate::records::scan::Node;
use crate::spelling::cited;
use std::borrow::Cow;

/// The indexes of the wanted names. A name may have a point in it, so `a.b` is first looked for as a whole.
const WHOLE: usize = 0;
const FIRST_STEP: usize = 1;

pub struct Path {
    pub text: String,
    first_point: Option<usize>,
    tolerance: Tolerance,
    learns: bool,
    binding: Binding,
    /// The steps after the first, once a record has led there.
    rest: Option<Box<Path>>,
    /// For an object that the reader has not scanned, such as one in a cell.
    nodes: Vec<Node>,
}

impl Path {
    pub fn new(text: &str, tolerance: Tolerance, learns: bool) -> Path {
        let mut wanted = vec![Wanted::named_or_numbered(text, tolerance)];
        if let Some((first, _)) = text.split_once('.') {
            wanted.push(Wanted::named(first, tolerance));
        }
        Path {
            text: text.to_owned(),
            first_point: text.find('.'),
            tolerance,
            learns,
            binding: Binding::new(wanted, learns),
            rest: None,
            nodes: Vec::new(),
        }
    }

    pub fn start_file(&mut self) {
        self.binding.start_file();
        self.rest = None;
    }

    pub(super) fn find<'r, 't>(
        &mut self,
        fields: &Fields<'r, 't>,
        clash: &Clash,
    ) -> Result<Option<Value<'r, 't>>, String> {
        self.binding.bind(fields, clash);
        if !self.binding.is_exact(WHOLE)
            && let Some(point) = self.first_point
            && let Some(member) =
                self.binding
                    .only_member(FIRST_STEP, fields, &self.text[..point])?
            && let Value { raw, parts, .. } = fields.value(member)
            && let Raw::Json(text) | Raw::Cell { text, .. } = raw
            && text.starts_with('{')
        {
            let rest = self.rest.get_or_insert_with(|| {
                Path::new(&self.text[point + 1..], self.tolerance, self.learns).into()
            });
            if !parts.is_empty() {
                return rest.find(&Fields::Object(parts), clash);
            }
            let inner = Fields::Object(Parts::of_object(text, &mut self.nodes)?);
            return Ok(rest.find(&inner, clash)?.map(|value| value.raw.into()));
        }
        let member = self.binding.only_member(WHOLE, fields, &self.text)?;
        Ok(member.map(|member| fields.value(member)))
    }

    /// The value that the setting `key` needs in every record, although it may be empty.
    pub fn require_member<'r, 't>(
        &mut self,
        fields: &Fields<'r, 't>,
        key: &str,
        clash: &Clash,
    ) -> Result<Value<'r, 't>, Phrase> {
        self.find(fields, clash)?.ok_or_else(|| {
            let (name, found) = (cited(&self.text), listed(&fields.members()));
            phrase!(
                "there is no field {name} for {}; the record has {found}",
                option(key)
            )
        })
    }

    /// The same with its text, which must not be empty.
    pub fn require<'r, 't>(
        &mut self,
        fields: &Fields<'r, 't>,
        key: &str,
        clash: &Clash,
    ) -> Result<(Value<'r, 't>, Cow<'t, str>), Phrase> {
        let value = self.require_member(fields, key, clash)?;
        let text = value.raw.text()?;
        if value.raw.is_null() || text.is_empty() {
            let name = cited(&self.text);
            return Err(phrase!("the field {name} for {} is empty", option(key)));
        }
        Ok((value, text))
    }
}

/// The value and text of the field that an option names.
pub fn named<'t>(
    members: &[Member<'t>],
    key: &str,
    path: &str,
) -> Result<(Raw<'t>, Cow<'t, str>), Phrase> {
    let mut path = Path::new(path, Tolerance::CaseAndPunctuation, false);
    let (value, text) = path.require(&Fields::Listed(members), key, &Clash::default())?;
    Ok((value.raw, text))
}
