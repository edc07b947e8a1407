//! The records of XML or OFX. Each becomes a JSON object, so that the rules for JSON apply to it.

mod outline;
pub mod statement;
mod tree;
mod walker;

pub use outline::Outline;

use crate::read::records::{Malformed, Scanned};
use pasc_traces::bytes::window::Window;
use pasc_traces::doubt::Place;
use pasc_traces::options::Options;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting};
use pasc_traces::records::fields::{Fields, Parts};
use pasc_traces::records::scan::{self, Node};
use pasc_traces::spelling::cited;
use pasc_traces::spelling::names::alike;
use pasc_traces::unusable::{Problem, Unusable};
use statement::Statement;
use std::io::{self, BufRead};
use tree::Tree;
use walker::{Element, Step, Walker, unfit};

/// A bank statement is recognisable within this many steps, even inside an envelope.
const STEPS_TO_STATEMENT: u64 = 2000;

pub(crate) struct Xml {
    name: String,
    walker: Walker,
    finder: Finder,
    tree: Tree,
    json: String,
    nodes: Vec<Node>,
    /// The line on which the last record starts.
    pub(crate) line: u64,
    pub(crate) malformed: Option<Malformed>,
}

/// Knows which elements are records.
enum Finder {
    Path(Path),
    /// Without a setting, the file must turn out to be a statement.
    Undecided {
        steps: u64,
    },
    Statement(Statement),
}

struct Path {
    /// The name of a record comes last, after those of some elements around it.
    names: Vec<String>,
    /// Whether the file has had a record, or an empty parent element for records.
    is_confirmed: bool,
}

impl Path {
    fn take(&mut self, step: Step, path: &[Element], is_ofx: bool) -> bool {
        let Some((element, above)) = path.split_last() else {
            return false;
        };
        let (own, outer) = self.names.split_last().unwrap_or((&element.name, &[]));
        // OFX omits closing tags, so an empty element can look like the parent of its siblings.
        let leads_to = |elements: &[Element]| {
            let mut elements = elements.iter().rev();
            outer.iter().rev().all(|name| match is_ofx {
                true => elements.any(|it| alike(&it.name, name)),
                false => elements.next().is_some_and(|it| alike(&it.name, name)),
            })
        };
        let is_record = step == Step::Start && alike(&element.name, own) && leads_to(above);
        let is_place = || {
            if outer.is_empty() {
                above.is_empty()
            } else {
                leads_to(path)
            }
        };
        self.is_confirmed = self.is_confirmed
            || is_record
            || step == Step::End && !element.has_children && is_place();
        is_record
    }
}

impl Xml {
    pub(crate) fn new(
        name: &str,
        window: Window,
        input: Box<dyn BufRead + Send>,
        options: &Options,
    ) -> Xml {
        let mut tree = Tree::default();
        tree.keeps_spaces = options.table.keeps_spaces;
        tree.lists.clone_from(&options.lists);
        Xml {
            name: name.to_owned(),
            walker: Walker::new(window, input),
            finder: match &options.records {
                Some(path) => Finder::Path(Path {
                    names: path
                        .split(['.', '/'])
                        .filter(|it| !it.is_empty())
                        .map(str::to_owned)
                        .collect(),
                    is_confirmed: false,
                }),
                None => Finder::Undecided { steps: 0 },
            },
            tree,
            json: String::new(),
            nodes: Vec::new(),
            line: 0,
            malformed: None,
        }
    }

    pub(crate) fn window(&self) -> &Window {
        self.walker.window()
    }

    pub(crate) fn is_statement(&self) -> bool {
        matches!(self.finder, Finder::Statement(_))
    }

    /// Reads the whole file.
    pub(crate) fn outline(&mut self) -> Result<Outline, Unusable> {
        Outline::of(&mut self.walker).map_err(|error| self.unreadable(&error))
    }

    fn unreadable(&self, error: &io::Error) -> Unusable {
        Unusable::read(
            format_args!("{}:{}", self.name, self.window().line()),
            error,
        )
    }

    pub(crate) fn read<T>(
        &mut self,
        take: impl FnOnce(&Scanned) -> T,
    ) -> Result<Option<T>, Problem> {
        if !self.next()? {
            return Ok(None);
        }
        let (text, nodes) = (&*self.json, &*self.nodes);
        Ok(Some(take(&Scanned {
            fields: Fields::Object(Parts { text, nodes }),
            text: text.as_bytes(),
            line: self.line,
        })))
    }

    /// Makes the JSON of the next record. Returns false at the end.
    #[inline(never)]
    fn next(&mut self) -> Result<bool, Problem> {
        let has_record = self.fill_tree();
        if !has_record.map_err(|error| Problem::Broken(self.unreadable(&error)))? {
            return Ok(false);
        }
        self.json.clear();
        if let Finder::Statement(statement) = &self.finder {
            let written = statement.write_entry(&self.tree, &mut self.json);
            written.map_err(|reason| self.refuse(reason))?;
        } else {
            self.tree.write_object(0, &mut self.json);
        }
        match scan::object(self.json.as_bytes(), &mut self.nodes) {
            Some(_) => Ok(true),
            None => Err(self.refuse("too large; a record has at most 65,536 fields".into())),
        }
    }

    #[cold]
    fn refuse(&mut self, reason: Phrase) -> Problem {
        let mut text = String::new();
        self.tree.write_object(0, &mut text);
        let problem = Problem::malformed(Place::line(&self.name, self.line), reason.clone());
        self.malformed = Some(Malformed {
            line: self.line,
            text: text.into(),
            reason,
        });
        problem
    }

    fn fill_tree(&mut self) -> io::Result<bool> {
        while let Some(step) = self.walker.step()? {
            let path @ [.., element] = self.walker.path() else {
                continue;
            };
            if !self.tree.is_open() {
                if !self.finder.take(step, path, self.walker.is_ofx())? {
                    continue;
                }
                self.line = element.line;
            }
            self.tree.take(step, element)?;
            if self.tree.is_open() {
                continue;
            }
            if step == Step::ImpliedEnd && element.has_children {
                let (name, line) = (&element.name, element.line);
                return Err(unfit(format!(
                    "the `<{name}>` of line {line} is never closed"
                )));
            }
            return Ok(true);
        }
        self.finder.end().map(|()| false)
    }
}

impl Finder {
    /// Handles a step between records. Returns true if the step starts a record.
    fn take(&mut self, step: Step, path: &[Element], is_ofx: bool) -> io::Result<bool> {
        match self {
            Finder::Path(own) => return Ok(own.take(step, path, is_ofx)),
            Finder::Statement(statement) => return statement.take(step, path, is_ofx),
            Finder::Undecided { .. } if statement::starts_message(path) => {
                *self = Finder::Statement(Statement::default());
            }
            Finder::Undecided {
                steps: STEPS_TO_STATEMENT,
            } => self.end()?,
            Finder::Undecided { steps } => *steps += 1,
        }
        Ok(false)
    }

    /// A file without records may be another kind of file.
    fn end(&self) -> io::Result<()> {
        Err(unfit(match self {
            Finder::Path(Path {
                is_confirmed: true, ..
            })
            | Finder::Statement(Statement {
                has_begun: true, ..
            }) => return Ok(()),
            Finder::Path(path) => {
                let path = cited(&path.names.join("."));
                phrase!("no element matches {path} of {}", option("records"))
            }
            Finder::Statement(_) => "it has no statement of an account".into(),
            Finder::Undecided { .. } => phrase!(
                "this XML is no bank statement, so name the element of its records, as in {}; `pasc new --sample` finds it",
                setting("records", "orders.order")
            ),
        }))
    }
}
