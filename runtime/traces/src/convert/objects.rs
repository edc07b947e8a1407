//! The types that are written as JSON objects: records, most maps, variants with values, nested options, and bytes in hexadecimal.

use super::Origin;
use super::arrays::Fixed;
use super::{Mismatch, Outcome, Typed, check_carries, plain_integer, refuse};
use crate::near::did_you_mean;
use crate::notation::body::push_bytes;
use crate::notation::parse::Key;
use crate::notation::unhex;
use crate::notation::write::has_text_keys;
use crate::spelling::dates::{self, is_date};
use crate::spelling::numbers::write_decimal;
use crate::unusable::brief;
use pasc_vm::program::decimal::is_decimal;
use pasc_vm::types::{Field, Type, TypeId};
use serde::de::{IgnoredAny, MapAccess};
use serde_json::{Map, Value as Json};
use smallvec::SmallVec;
use std::ops::Range;

impl Typed<'_> {
    pub(super) fn object<'de, A: MapAccess<'de>>(
        mut self,
        mut entries: A,
    ) -> Result<Outcome, A::Error> {
        let outcome = match self.present() {
            Some(Type::Record { fields, .. }) => return self.record(fields, entries),
            Some(Type::Map { key, value } | Type::OrderedMap { key, value })
                if has_text_keys(self.context.types, *key) =>
            {
                return self.map(*key, *value, entries);
            }
            Some(Type::Option { value }) => self.named_content(*value, &mut entries)?,
            Some(Type::Enum { .. }) => self.variant_with_values(&mut entries)?,
            Some(Type::Bytes) => self.hexadecimal(&mut entries)?,
            _ => None,
        };
        // Each of these forms has exactly one key.
        let has_more = skip_rest(entries)?;
        Ok(match (outcome, self.context.types.get(self.ty)) {
            (Some(outcome), _) if !has_more => outcome,
            (_, Some(Type::Bytes)) => refuse("expected bytes, as a string or {\"hex\": \"00ff\"}"),
            _ => self.wrong(Map::new()),
        })
    }

    fn record<'de, A: MapAccess<'de>>(
        mut self,
        fields: &[Field],
        mut entries: A,
    ) -> Result<Outcome, A::Error> {
        let start = self.out.len();
        let mut found: SmallVec<Option<Range<usize>>, 8> = SmallVec::new();
        found.resize(fields.len(), None);
        // The mismatch of the field that is declared first.
        let mut first: Option<(usize, Mismatch)> = None;
        let (mut count, mut is_in_order) = (0, true);
        while let Some(name) = entries.next_key_seed(Key)? {
            let expected = fields
                .get(count)
                .is_some_and(|it| it.name == name)
                .then_some(count);
            let index = expected.or_else(|| fields.iter().position(|it| it.name == name));
            let Some(index) = index.filter(|it| found[*it].is_none()) else {
                entries.next_value::<IgnoredAny>()?;
                skip_rest(entries)?;
                let hint = did_you_mean(&name, fields.iter().map(|it| it.name.as_str()));
                let record = self.context.types.name(self.ty);
                return Ok(refuse(format!(
                    "{record} has no field `{}`{hint}",
                    brief(&name)
                )));
            };
            let from = self.out.len();
            if let Err(mismatch) = entries.next_value_seed(self.part(fields[index].ty))?
                && first.as_ref().is_none_or(|it| it.0 > index)
            {
                first = Some((
                    index,
                    mismatch.within(format_args!(".{}", fields[index].name)),
                ));
            }
            found[index] = Some(from..self.out.len());
            is_in_order &= index == count;
            count += 1;
        }
        let end = first.as_ref().map_or(fields.len(), |it| it.0);
        for (index, bytes) in found[..end]
            .iter_mut()
            .enumerate()
            .filter(|it| it.1.is_none())
        {
            let from = self.out.len();
            if let Err(mismatch) = self.context.push_default(self.ty, index, self.out) {
                return Ok(Err(mismatch));
            }
            *bytes = Some(from..self.out.len());
        }
        if let Some((_, mismatch)) = first {
            return Ok(Err(mismatch));
        }
        if !is_in_order {
            self.arrange(start, found.into_iter().flatten());
        }
        let is_new = matches!(self.context.origin, Origin::Request | Origin::Setting);
        Ok(if is_new {
            self.refuse_impossible(start)
        } else {
            Ok(())
        })
    }

    /// Checks the record that begins at `start`, if it is a `Date` or a `Decimal`. Stored values skip this, so that they still load.
    pub(super) fn refuse_impossible(&self, start: usize) -> Outcome {
        let types = self.context.types;
        let words = self.out[start..]
            .as_chunks()
            .0
            .iter()
            .map(|word| i64::from_le_bytes(*word));
        match (
            types.get(self.ty),
            &SmallVec::<i64, 3>::from_iter(words.take(3))[..],
        ) {
            (Some(ty), &[year, month, day])
                if is_date(types, ty) && dates::valid([year, month, day]).is_none() =>
            {
                refuse(format!(
                    "there is no date with the year {year}, the month {month} and the day {day}"
                ))
            }
            (Some(ty), &[whole, fraction])
                if is_decimal(types, ty)
                    && write_decimal(whole, fraction, 0, &mut String::new()).is_none() =>
            {
                refuse(
                    "`whole` and `fraction` make no decimal: each has at most 18 digits, and they have the same sign",
                )
            }
            _ => Ok(()),
        }
    }

    fn map<'de, A: MapAccess<'de>>(
        mut self,
        key: TypeId,
        value: TypeId,
        mut entries: A,
    ) -> Result<Outcome, A::Error> {
        let (start, mut found) = (self.open(), Vec::new());
        while let Some(text) = entries.next_key_seed(Key)? {
            let from = self.out.len();
            let outcome = match self.key(key, &text) {
                Ok(()) => entries
                    .next_value_seed(self.part(value))?
                    .map_err(|mismatch| {
                        mismatch.within(format_args!(
                            "[{}]",
                            self.context.show(key, &self.out[from..])
                        ))
                    }),
                mismatch => entries.next_value().map(|IgnoredAny| mismatch)?,
            };
            if outcome.is_err() {
                return skip_rest(entries).map(|_| outcome);
            }
            found.push(from..self.out.len());
        }
        Ok(self.close_sorted(start, key, "key", &mut found))
    }

    /// Reads only the spelling that the writer uses.
    fn key(&mut self, ty: TypeId, text: &str) -> Outcome {
        let types = self.context.types;
        match types.get(ty) {
            Some(Type::Text | Type::Address) => self.part(ty).string(text),
            Some(Type::Int) if let Some(int) = plain_integer(text) => self.push_word(int),
            Some(Type::Bool) if let Ok(bool) = text.parse::<bool>() => {
                self.out.push(u8::from(bool));
                Ok(())
            }
            _ => refuse(format!(
                "the key {:?} is not a valid {}",
                brief(text),
                types.name(ty)
            )),
        }
    }

    /// `{"some": …}`. Like the next two functions, it reads one entry, and returns `None` if that has another shape.
    fn named_content<'de, A: MapAccess<'de>>(
        &mut self,
        content: TypeId,
        entries: &mut A,
    ) -> Result<Option<Outcome>, A::Error> {
        let Some(key) = entries.next_key_seed(Key)? else {
            return Ok(None);
        };
        self.out.push(1);
        let outcome = entries.next_value_seed(self.part(content))?;
        Ok((key == "some").then_some(outcome))
    }

    fn variant_with_values<'de, A: MapAccess<'de>>(
        &mut self,
        entries: &mut A,
    ) -> Result<Option<Outcome>, A::Error> {
        let Some(name) = entries.next_key_seed(Key)? else {
            return Ok(None);
        };
        let fields = self.variant(&name);
        let found =
            entries.next_value_seed(Fixed::values(self, fields.as_deref().unwrap_or_default()))?;
        Ok(found.map(|(count, outcome)| {
            check_carries(&name, fields?, count)?;
            outcome.map_err(|it| it.within(format_args!(".{name}")))
        }))
    }

    fn hexadecimal<'de, A: MapAccess<'de>>(
        &mut self,
        entries: &mut A,
    ) -> Result<Option<Outcome>, A::Error> {
        let Some((key, Json::String(digits))) = entries.next_entry::<String, Json>()? else {
            return Ok(None);
        };
        let outcome = match unhex(&digits) {
            Some(bytes) => {
                push_bytes(&bytes, self.out);
                Ok(())
            }
            None => refuse("`hex` needs an even number of digits 0-9, a-f"),
        };
        Ok((key == "hex").then_some(outcome))
    }
}

/// Returns whether there were further entries.
fn skip_rest<'de, A: MapAccess<'de>>(mut entries: A) -> Result<bool, A::Error> {
    let mut has_more = false;
    while entries.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {
        has_more = true;
    }
    Ok(has_more)
}
