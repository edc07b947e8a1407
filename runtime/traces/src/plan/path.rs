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

pub struct Path {
    pub text: String,
    paths: Paths,
}

/// Several paths into one object. Each object on their way is matched once for all of them.
pub(super) struct Paths {
    /// Each path, and if it has a point: the index of its first step, and its own among the rests of that step.
    routes: Vec<(String, Option<[usize; 2]>)>,
    steps: Vec<Step>,
    tolerance: Tolerance,
    learns: bool,
    /// It wants each path as a whole, because a name may have a point in it, and then each first step.
    binding: Binding,
    /// Whether the binding is that of the present record.
    is_bound: bool,
    /// For an object that the reader has not scanned, such as one in a cell.
    nodes: Vec<Node>,
}

struct Step {
    name: String,
    rests: Vec<String>,
    /// For the rests, once a record has led there.
    paths: Option<Box<Paths>>,
}

impl Paths {
    pub(super) fn new(texts: &[String], tolerance: Tolerance, learns: bool) -> Paths {
        let mut steps = Vec::<Step>::new();
        let mut route = |text: &str| {
            let (name, rest) = text.split_once('.')?;
            let index = steps
                .iter()
                .position(|step| step.name == name)
                .unwrap_or_else(|| {
                    steps.push(Step {
                        name: name.to_owned(),
                        rests: Vec::new(),
                        paths: None,
                    });
                    steps.len() - 1
                });
            steps[index].rests.push(rest.to_owned());
            Some([index, steps[index].rests.len() - 1])
        };
        let routes = texts
            .iter()
            .map(|text| (text.clone(), route(text)))
            .collect();
        let wholes = texts
            .iter()
            .map(|text| Wanted::named_or_numbered(text, tolerance));
        let wanted = wholes.chain(
            steps
                .iter()
                .map(|step| Wanted::named(&step.name, tolerance)),
        );
        Paths {
            binding: Binding::new(wanted.collect(), learns),
            routes,
            steps,
            tolerance,
            learns,
            is_bound: false,
            nodes: Vec::new(),
        }
    }

    pub(super) fn start_file(&mut self) {
        self.binding.start_file();
        self.steps.iter_mut().for_each(|step| step.paths = None);
    }

    pub(super) fn start_record(&mut self) {
        self.is_bound = false;
    }

    pub(super) fn find<'r, 't>(
        &mut self,
        path: usize,
        fields: &Fields<'r, 't>,
        clash: &Clash,
    ) -> Result<Option<Value<'r, 't>>, String> {
        if !std::mem::replace(&mut self.is_bound, true) {
            self.binding.bind(fields, clash);
            let inner = self
                .steps
                .iter_mut()
                .filter_map(|step| step.paths.as_deref_mut());
            inner.for_each(Paths::start_record);
        }
        let (whole, route) = &self.routes[path];
        if !self.binding.is_exact(path)
            && let Some([index, rest]) = *route
            && let step = &mut self.steps[index]
            && let Some(member) =
                self.binding
                    .only_member(self.routes.len() + index, fields, &step.name)?
            && let Value { raw, parts, .. } = fields.value(member)
            && let Raw::Json(text) | Raw::Cell { text, .. } = raw
            && text.starts_with('{')
        {
            let paths = step
                .paths
                .get_or_insert_with(|| Paths::new(&step.rests, self.tolerance, self.learns).into());
            if !parts.is_empty() {
                return paths.find(rest, &Fields::Object(parts), clash);
            }
            let inner = Fields::Object(Parts::of_object(text, &mut self.nodes)?);
            return Ok(paths
                .find(rest, &inner, clash)?
                .map(|value| value.raw.into()));
        }
        let member = self.binding.only_member(path, fields, whole)?;
        Ok(member.map(|member| fields.value(member)))
    }
}

impl Path {
    pub fn new(text: &str, tolerance: Tolerance, learns: bool) -> Path {
        Path {
            text: text.to_owned(),
            paths: Paths::new(&[text.to_owned()], tolerance, learns),
        }
    }

    pub fn start_file(&mut self) {
        self.paths.start_file();
    }

    /// The value that the setting `key` needs in every record, although it may be empty.
    pub fn require_member<'r, 't>(
        &mut self,
        fields: &Fields<'r, 't>,
        key: &str,
        clash: &Clash,
    ) -> Result<Value<'r, 't>, Phrase> {
        self.paths.start_record();
        self.paths.find(0, fields, clash)?.ok_or_else(|| {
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
