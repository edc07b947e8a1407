//! One record of XML in memory, and the JSON object that stands for it.

use super::walker::{Element, Step};
use crate::read::records::MAX_RECORD_BYTES;
use pasc_traces::bounded::too_large;
use pasc_traces::json::quote;
use pasc_traces::spelling::names::{alike, folded};
use std::io;
use std::ops::Range;

/// The record's own element is the node 0.
#[derive(Default)]
pub(super) struct Tree {
    /// An element is followed by its attributes, and then by its children.
    nodes: Vec<Node>,
    /// Their names and texts.
    strings: String,
    open: Vec<usize>,
    pub(super) keeps_spaces: bool,
    /// The names of the elements that become arrays.
    pub(super) lists: Vec<String>,
}

struct Node {
    name: Range<usize>,
    /// `None` for `xsi:nil`.
    text: Option<Range<usize>>,
    /// The index after its last part.
    end: usize,
    is_attribute: bool,
}

impl Tree {
    pub(super) fn is_open(&self) -> bool {
        !self.open.is_empty()
    }

    /// The first step starts a new record.
    pub(super) fn take(&mut self, step: Step, element: &Element) -> io::Result<()> {
        if step == Step::Start {
            if !self.is_open() {
                self.nodes.clear();
                self.strings.clear();
            }
            self.open.push(self.nodes.len());
            self.push(&element.name, "", false);
            for (name, value) in &element.attributes {
                self.push(name, value, true);
            }
        } else if let Some(index) = self.open.pop() {
            let text = match self.keeps_spaces && !element.has_children {
                true => &element.text,
                false => element.text.trim_ascii(),
            };
            self.nodes[index].text = (!element.is_nil).then(|| self.keep(text));
            if step == Step::End {
                self.nodes[index].end = self.nodes.len();
            }
        }
        if self.strings.len() + 8 * self.nodes.len() > MAX_RECORD_BYTES {
            return Err(too_large("a record", MAX_RECORD_BYTES));
        }
        Ok(())
    }

    fn keep(&mut self, text: &str) -> Range<usize> {
        self.strings.push_str(text);
        self.strings.len() - text.len()..self.strings.len()
    }

    fn push(&mut self, name: &str, text: &str, is_attribute: bool) {
        let node = Node {
            name: self.keep(name),
            text: Some(self.keep(text)),
            end: self.nodes.len() + 1,
            is_attribute,
        };
        self.nodes.push(node);
    }

    fn name(&self, node: usize) -> &str {
        &self.strings[self.nodes[node].name.clone()]
    }

    fn text(&self, node: usize) -> &str {
        &self.strings[self.nodes[node].text.clone().unwrap_or_default()]
    }

    /// Its attributes and children.
    fn parts(&self, node: usize) -> impl Iterator<Item = usize> + Clone {
        let is_inside = move |part: &usize| *part < self.nodes[node].end;
        let first = Some(node + 1).filter(is_inside);
        std::iter::successors(first, move |part| {
            Some(self.nodes[*part].end).filter(is_inside)
        })
    }

    /// Passes on the texts at a path such as `Amt.Ccy`, except empty ones.
    pub(super) fn each_text<'t>(&'t self, path: &[&str], take: &mut dyn FnMut(&'t str)) {
        self.each_text_below(0, "", path, take);
    }

    /// The path comes in pieces, of which `piece` is the first.
    fn each_text_below<'t>(
        &'t self,
        node: usize,
        piece: &str,
        further: &[&str],
        take: &mut dyn FnMut(&'t str),
    ) {
        match (piece, further) {
            ("", []) => Some(self.text(node).trim_ascii())
                .into_iter()
                .filter(|it| !it.is_empty())
                .for_each(take),
            ("", [next, further @ ..]) => self.each_text_below(node, next, further, take),
            _ => {
                let length = piece
                    .bytes()
                    .position(|byte| byte == b'.')
                    .unwrap_or(piece.len());
                let (name, rest) = (
                    &piece[..length],
                    piece.get(length + 1..).unwrap_or_default(),
                );
                let is_named = |it: &usize| {
                    self.nodes[*it].name.len() == length
                        && self.name(*it).eq_ignore_ascii_case(name)
                };
                for part in self.parts(node).filter(is_named) {
                    self.each_text_below(part, rest, further, take);
                }
            }
        }
    }

    /// A repeated element gives a repeated key, so that a field which reads it is an error.
    pub(super) fn write_object(&self, node: usize, out: &mut String) {
        out.push('{');
        let mut written_lists = Vec::new();
        for part in self.parts(node) {
            let name = self.name(part);
            if self.nodes[part].is_attribute || !self.lists.iter().any(|list| alike(list, name)) {
                self.write_member(part, out);
            } else if !written_lists.contains(&name) {
                written_lists.push(name);
                write_key(&[name], out);
                self.write_array(self.parts(node).filter(|it| self.name(*it) == name), out);
            }
        }
        if !self.text(node).is_empty() {
            write_key(&["text"], out);
            self.write_text(node, out);
        }
        out.push('}');
    }

    fn write_member(&self, node: usize, out: &mut String) {
        let name = self.name(node);
        write_key(&[name], out);
        if self.parts(node).any(|part| !self.nodes[part].is_attribute) {
            return self.write_object(node, out);
        }
        self.write_text(node, out);
        for attribute in self.parts(node) {
            write_key(&[name, ".", self.name(attribute)], out);
            self.write_text(attribute, out);
        }
    }

    fn write_array(&self, nodes: impl Iterator<Item = usize>, out: &mut String) {
        let mut elements = Vec::from_iter(nodes);
        if let [only] = elements[..]
            && let Some(items) = self.wrapped(only)
        {
            elements = items;
        }
        out.push('[');
        for node in elements {
            out.extend((!out.ends_with('[')).then_some(','));
            match self.parts(node).next() {
                Some(_) => self.write_object(node, out),
                None => self.write_text(node, out),
            }
        }
        out.push(']');
    }

    /// The items of an element that is empty, or that is named like `entries` and has children such as `entry`.
    fn wrapped(&self, node: usize) -> Option<Vec<usize>> {
        let plural = folded(self.name(node));
        let ending = |part: usize| {
            let name = folded(self.name(part));
            let ending = plural.strip_prefix(name.trim_end_matches('y'));
            ending.filter(|_| plural.len() > name.len())
        };
        let mut items = Vec::from_iter(self.parts(node).filter(|it| !self.nodes[*it].is_attribute));
        // Among other children, only a true plural marks the items.
        if items.iter().any(|it| ending(*it).is_none()) {
            items.retain(|it| {
                matches!(
                    ending(*it),
                    Some("s" | "es" | "ies" | "ys" | "list" | "ylist")
                )
            });
        }
        let is_bare = self.parts(node).next().is_none();
        (self.text(node).is_empty() && (is_bare || !items.is_empty())).then_some(items)
    }

    fn write_text(&self, node: usize, out: &mut String) {
        match self.nodes[node].text {
            Some(_) => quote(self.text(node), out),
            None => out.push_str("null"),
        }
    }
}

/// Follows the `{` of an object, or one of its values.
pub(super) fn write_key(parts: &[&str], out: &mut String) {
    out.extend((!out.ends_with('{')).then_some(','));
    match parts {
        [name] => quote(name, out),
        _ => quote(&parts.concat(), out),
    }
    out.push(':');
}
