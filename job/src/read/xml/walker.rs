//! Walks through the elements of XML, or of OFX, whose values need no closing tags. It expands no declared entity, and opens no file.

use crate::read::records::MAX_RECORD_BYTES;
use pasc_traces::bounded::too_large;
use pasc_traces::bytes::window::Window;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_traces::spelling::cited;
use pasc_traces::unusable::Unusable;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesRef, BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use std::io::{self, BufRead, ErrorKind, Read};

const MAX_DEPTH: usize = 256;

pub(super) fn unfit(problem: impl Into<Phrase>) -> io::Error {
    Unusable::io_error(ErrorKind::InvalidData, problem.into())
}

/// The decoded text of a file.
pub(super) struct Text {
    pub(super) window: Window,
    input: Box<dyn BufRead + Send>,
    /// The bytes of the present tag or text.
    taken: usize,
}

impl Read for Text {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.fill_buf()?.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}

impl BufRead for Text {
    #[inline]
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.window.bytes().is_empty() {
            if self.taken > MAX_RECORD_BYTES {
                return Err(too_large("a tag or a text", MAX_RECORD_BYTES));
            }
            self.window.at(&mut self.input, 0)?;
        }
        Ok(self.window.bytes())
    }

    #[inline]
    fn consume(&mut self, count: usize) {
        self.taken += count;
        self.window.skip(count);
    }
}

/// Names have no prefix of a namespace.
#[derive(Default)]
pub(super) struct Element {
    pub(super) name: String,
    pub(super) attributes: Vec<(String, String)>,
    pub(super) is_nil: bool,
    pub(super) line: u64,
    /// These two are complete at its end.
    pub(super) text: String,
    pub(super) has_children: bool,
}

/// What has happened to the innermost element.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Start,
    End,
    /// An OFX value without a closing tag has ended. Its apparent children are its siblings.
    ImpliedEnd,
}

pub(super) struct Walker {
    reader: Reader<Text>,
    buffer: Vec<u8>,
    open: Open,
}

#[derive(Default)]
struct Open {
    /// The elements from `depth` on are closed, and are kept to reuse their buffers.
    elements: Vec<Element>,
    depth: usize,
    is_ofx: bool,
    /// What stands outside all elements.
    outside: String,
    /// An element that has been read, but has not started yet.
    next: Element,
    has_next: bool,
    /// The depth of the element that the last tag has closed, until that has ended.
    closed: Option<usize>,
    has_ended: bool,
}

fn reader_of(text: Text, is_ofx: bool) -> Reader<Text> {
    let mut reader = Reader::from_reader(text);
    let config = reader.config_mut();
    config.expand_empty_elements = true;
    config.check_end_names = !is_ofx;
    config.allow_unmatched_ends = is_ofx;
    config.allow_dangling_amp = is_ofx;
    reader
}

impl Text {
    fn new(window: Window, input: Box<dyn BufRead + Send>) -> Text {
        Text {
            window,
            input,
            taken: 0,
        }
    }
}

impl Walker {
    pub(super) fn new(window: Window, input: Box<dyn BufRead + Send>) -> Walker {
        Walker {
            reader: reader_of(Text::new(window, input), false),
            buffer: Vec::new(),
            open: Open::default(),
        }
    }

    pub(super) fn window(&self) -> &Window {
        &self.reader.get_ref().window
    }

    pub(super) fn is_ofx(&self) -> bool {
        self.open.is_ofx
    }

    /// From the outermost element to the one of the last step.
    #[inline]
    pub(super) fn path(&self) -> &[Element] {
        &self.open.elements[..self.open.depth]
    }

    /// `None` at the end of the file.
    pub(super) fn step(&mut self) -> io::Result<Option<Step>> {
        loop {
            if let Some(step) = self.open.step()? {
                return Ok(Some(step));
            }
            let line = self.window().line();
            self.reader.get_mut().taken = 0;
            self.buffer.clear();
            let open = &mut self.open;
            let was_ofx = open.is_ofx;
            let mut has_unclosed = false;
            match self
                .reader
                .read_event_into(&mut self.buffer)
                .map_err(malformed)?
            {
                Event::Start(tag) | Event::Empty(tag) => open.take_start(&tag, line)?,
                Event::End(tag) => has_unclosed = open.take_end(tag.local_name().as_ref())?,
                Event::Text(text) => open.take_text(&text)?,
                Event::CData(text) => open.take_text(&text)?,
                Event::GeneralRef(name) => open.take_reference(&name)?,
                Event::DocType(text) if text.contains('[') => {
                    return Err(unfit(
                        "its `DOCTYPE` has declarations, such as entities, which pasc does not follow; export the file without them",
                    ));
                }
                Event::DocType(_) | Event::Decl(_) | Event::PI(_) | Event::Comment(_) => {}
                Event::Eof => return open.take_end_of_file().map(|()| None),
            }
            // The library would remember each tag that is never closed.
            if has_unclosed || self.open.is_ofx != was_ofx {
                let empty = Text::new(Window::default(), Box::new(io::empty()));
                let text = std::mem::replace(self.reader.get_mut(), empty);
                self.reader = reader_of(text, self.open.is_ofx);
            }
        }
    }
}

impl Open {
    /// The next step that follows from the last tag.
    #[inline]
    fn step(&mut self) -> io::Result<Option<Step>> {
        self.depth -= usize::from(std::mem::take(&mut self.has_ended));
        if let Some(depth) = self.closed {
            self.has_ended = true;
            if self.depth > depth {
                return Ok(Some(Step::ImpliedEnd));
            }
            self.closed = None;
            return Ok(Some(Step::End));
        }
        if !self.has_next {
            return Ok(None);
        }
        if let Some(parent) = self.elements[..self.depth].last_mut() {
            if parent.text.trim_ascii().is_empty() {
                parent.text.clear();
            } else if self.is_ofx && !parent.has_children {
                self.has_ended = true;
                return Ok(Some(Step::ImpliedEnd));
            }
            parent.has_children = true;
        }
        if self.depth == MAX_DEPTH {
            return Err(unfit(format!(
                "its elements are nested more than {MAX_DEPTH} levels deep"
            )));
        }
        if self.depth == self.elements.len() {
            self.elements.push(Element::default());
        }
        std::mem::swap(&mut self.elements[self.depth], &mut self.next);
        self.depth += 1;
        self.has_next = false;
        Ok(Some(Step::Start))
    }

    fn take_start(&mut self, tag: &BytesStart, line: u64) -> io::Result<()> {
        let name = tag.local_name().into_inner();
        let is_in_name =
            |byte: u8| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte) || !byte.is_ascii();
        if name.is_empty() || !name.bytes().all(is_in_name) {
            let tag = cited(&format!("<{name}"));
            return Err(unfit(format!(
                "malformed XML: {tag} is no tag; in a text, `<` must be written as `&lt;`"
            )));
        }
        if self.depth == 0 {
            self.check_outside()?;
            self.is_ofx = name.eq_ignore_ascii_case("OFX");
        }
        let next = &mut self.next;
        name.clone_into(&mut next.name);
        next.text.clear();
        next.attributes.clear();
        (next.line, next.has_children, next.is_nil) = (line, false, false);
        for attribute in tag.attributes() {
            let attribute = attribute.map_err(|error| malformed(error.into()))?;
            let value = attribute
                .normalized_value(XmlVersion::Implicit1_0)
                .map_err(malformed)?;
            match attribute.key.as_ref().split_once(':') {
                _ if attribute.key.as_namespace_binding().is_some() => {}
                Some((_, "nil")) => next.is_nil = value == "true" || value == "1",
                Some(("xsi", _)) => {}
                _ => next.attributes.push((
                    attribute.key.local_name().into_inner().to_owned(),
                    value.into_owned(),
                )),
            }
        }
        self.has_next = true;
        Ok(())
    }

    /// Returns whether quick-xml's stack of open elements may now differ from this one.
    fn take_end(&mut self, name: &str) -> io::Result<bool> {
        let mut open = self.elements[..self.depth].iter();
        let index = open
            .rposition(|element| element.name == name)
            .ok_or_else(|| {
                unfit(format!(
                    "malformed XML: {} closes no element",
                    cited(&format!("</{name}>"))
                ))
            })?;
        self.closed = Some(index + 1);
        Ok(self.is_ofx && (index + 1 < self.depth || self.elements[index].has_children))
    }

    #[inline]
    fn take_text(&mut self, text: &str) -> io::Result<()> {
        let own = match self.elements[..self.depth].last_mut() {
            Some(element) => &mut element.text,
            None => &mut self.outside,
        };
        own.push_str(text);
        if own.len() > MAX_RECORD_BYTES {
            return Err(too_large("the text of an element", MAX_RECORD_BYTES));
        }
        Ok(())
    }

    fn take_reference(&mut self, name: &BytesRef) -> io::Result<()> {
        match (name.resolve_char_ref(), resolve_xml_entity(name)) {
            (Ok(Some(char)), _) => self.take_text(char.encode_utf8(&mut [0; 4])),
            (_, Some(text)) => self.take_text(text),
            _ if self.is_ofx && &**name == "nbsp" => self.take_text(" "),
            // Banks write `AT&T; paid` as it is.
            _ if self.is_ofx => self.take_text(&format!("&{};", &**name)),
            _ => {
                let entity = cited(&format!("&{};", &**name));
                Err(unfit(format!(
                    "{entity} is not a character of XML, and pasc loads no entities"
                )))
            }
        }
    }

    fn take_end_of_file(&mut self) -> io::Result<()> {
        match self.elements[..self.depth].first() {
            Some(Element { name, .. }) => {
                Err(unfit(format!("the file is cut off; it lacks `</{name}>`")))
            }
            None => self.check_outside(),
        }
    }

    fn check_outside(&mut self) -> io::Result<()> {
        let text = std::mem::take(&mut self.outside);
        let text = text.trim_matches(|it: char| it <= ' ' || it == '\u{feff}');
        if text.is_empty() || text.starts_with("OFXHEADER") {
            return Ok(());
        }
        Err(unfit(format!(
            "malformed XML: {} stands outside all elements",
            cited(text)
        )))
    }
}

#[cold]
fn malformed(error: quick_xml::Error) -> io::Error {
    match error {
        quick_xml::Error::Io(error) => {
            std::sync::Arc::try_unwrap(error).unwrap_or_else(io::Error::other)
        }
        quick_xml::Error::Encoding(_) => unfit(phrase!(
            "this text is not in the file's declared encoding; name the right one, as in {}",
            setting("encoding", "windows-1252")
        )),
        error => unfit(format!("malformed XML: {error}")),
    }
}
