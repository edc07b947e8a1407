//! A whole state in memory. Each side has its own header and entries. The snapshot exists once, and has a checksum.

use super::DAMAGED;
use super::format::{self, Flaw, Header};
use crate::books::identity::entries::Stored;
use crate::run::effects::Content;
use pasc_console::draft::Draft;
use pasc_console::exit::{Failed, twice_with_files};
use pasc_host::guard::Damaged;
use pasc_host::sides::twice;
use pasc_traces::dump_line::inner_types;
use pasc_traces::json;
use pasc_vm::record::contents::{Contents, Item};
use pasc_vm::record::stream::Image;
use pasc_vm::wire::encode_value;
use sha2::{Digest, Sha256};
use std::io::{self, Read, Write};

const BUFFER_BYTES: usize = 1 << 16;

#[derive(Default)]
pub(crate) struct Saved {
    pub(crate) headers: [Header; 2],
    pub(crate) entries: [Stored; 2],
    /// `None` before run 1.
    pub(crate) image: Option<Image>,
}

impl Saved {
    /// Each side reads the whole file.
    pub(crate) fn read<R: Read>(
        open: impl Fn(usize) -> io::Result<R> + Sync,
        refuse: impl Fn(Flaw) -> Failed + Sync,
    ) -> Result<Saved, Failed> {
        let mut saved = Saved::default();
        let mut read = |side: usize| {
            let input = &mut open(side)?;
            let header = format::read_header(input)?;
            let count = header.setup.as_ref().map_or(0, |it| it.entries.0);
            let mut entries = Vec::new();
            entries
                .try_reserve_exact(count as usize)
                .map_err(io::Error::from)?;
            format::read_entries(input, &header, |piece| entries.extend_from_slice(piece))?;
            saved.entries[side].add(entries);
            if side == 0 {
                saved.image = format::read_image(input, &header)?;
            } else {
                format::verify_image(input, &header)?;
            }
            Ok(header)
        };
        saved.headers = twice_with_files(DAMAGED.0, |side| read(side).map_err(&refuse))?;
        Ok(saved)
    }

    pub(crate) fn copy_of_image(&self) -> Option<Image> {
        self.image.as_ref().map(|image| Image {
            head: image.head,
            words: image.words.clone(),
            tail: image.tail.clone(),
        })
    }

    pub(crate) fn duplicate(&self) -> Saved {
        Saved {
            headers: self.headers.clone(),
            entries: self.entries.clone(),
            image: self.copy_of_image(),
        }
    }

    /// One side's view of the file. Only this puts the checksum of the entries into the header, so a replay does not pay for it.
    pub(crate) fn of_side(&self, side: usize) -> NewState<'_> {
        let mut header = self.headers[side].clone();
        let entries = &self.entries[side];
        if let Some(setup) = &mut header.setup {
            setup.entries = entries.checksum();
        }
        NewState {
            header,
            entries,
            image: self.image.as_ref(),
        }
    }

    /// Each side's digest of the variables. It covers their names and values, and not their layout in memory.
    pub(crate) fn variables_sha256(&mut self) -> Result<[String; 2], Damaged> {
        twice(DAMAGED.0, |side| {
            let Some(image) = self.image.take() else {
                return Ok(String::new());
            };
            let (head, tail) = (image.head, image.tail.clone());
            let contents = Contents::new(image).map_err(|_| DAMAGED)?;
            let digest = digest_of(&contents);
            let words = contents.into_image().words;
            let mut checksum = head.begin_checksum();
            checksum.add(&words);
            if checksum.finish(&tail.types) != self.headers[side].checksum {
                return Err(DAMAGED);
            }
            self.image = Some(Image { head, words, tail });
            digest.ok_or(DAMAGED)
        })
    }
}

pub(crate) struct NewState<'a> {
    pub(crate) header: Header,
    entries: &'a Stored,
    image: Option<&'a Image>,
}

impl NewState<'_> {
    pub(crate) fn write_to(&self, out: &mut dyn Write) -> io::Result<()> {
        format::write(out, &self.header, self.entries, self.image)
    }
}

impl Content for NewState<'_> {
    fn write(&self, draft: &mut Draft) -> Result<(), Failed> {
        self.write_to(draft).map_err(|error| draft.failed(&error))
    }

    /// The header has the checksums of all other parts.
    fn is_in(&self, file: &mut dyn Read) -> io::Result<bool> {
        match format::verify(file) {
            Err(Flaw::Unreadable(error)) => Err(error),
            found => Ok(found.is_ok_and(|header| header == self.header)),
        }
    }
}

/// Values enter as they would in a message.
fn digest_of(contents: &Contents) -> Option<String> {
    let types = contents.schema.types();
    let mut hasher = Sha256::new();
    let mut bytes = Vec::new();
    for part in contents.schema.whole_parts() {
        bytes.extend([part.name.as_bytes(), b"\0"].concat());
        let (first, second) = inner_types(types, part.ty).unwrap_or((part.ty, None));
        for item in contents.items(&part) {
            match item.ok()? {
                Item::Whole(value) => {
                    bytes.push(1);
                    encode_value(types, part.ty, &value, &mut bytes).ok()?;
                }
                Item::Element(value) => {
                    bytes.push(2);
                    encode_value(types, first, &value, &mut bytes).ok()?;
                }
                Item::Entry(key, value) => {
                    bytes.push(3);
                    encode_value(types, first, &key, &mut bytes).ok()?;
                    encode_value(types, second?, &value, &mut bytes).ok()?;
                }
            }
            if bytes.len() >= BUFFER_BYTES {
                hasher.update(bytes.drain(..));
            }
        }
        bytes.push(0);
    }
    Some(json::hex(&hasher.chain_update(bytes).finalize()))
}
