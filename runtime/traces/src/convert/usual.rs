//! Reads the usual values of a trace without serde: integers, texts without escapes, lists, and records with all fields in their order.
//!
//! Any other value goes to serde, so the bytes are the same either way.

use super::Typed;
use crate::notation::body::push_bytes;
use crate::records::tokens::Tokens;
use pasc_vm::types::{Field, Type, TypeId};

impl Typed<'_> {
    /// Reads the next value. Returns `None` if it is wrong, without saying why.
    #[inline(always)]
    pub(crate) fn next_value(mut self, tokens: &mut Tokens) -> Option<()> {
        let (before, start) = (*tokens, self.out.len());
        let is_read = match self.context.types.get(self.ty)? {
            Type::Int | Type::Duration => tokens
                .short_integer()
                .map(|int| self.out.extend_from_slice(&int.to_le_bytes())),
            Type::Text => tokens.plain_string().map(|text| push_bytes(text, self.out)),
            Type::Record { fields, .. } => self.next_record(fields, tokens),
            Type::List { element } => self.next_list(*element, tokens),
            _ => None,
        };
        is_read.or_else(|| {
            *tokens = before;
            self.out.truncate(start);
            tokens.deserialize(self)?.ok()
        })
    }

    #[inline(never)]
    fn next_record(&mut self, fields: &[Field], tokens: &mut Tokens) -> Option<()> {
        tokens.take(b'{')?;
        for (index, field) in fields.iter().enumerate() {
            if index > 0 {
                tokens.take(b',')?;
            }
            tokens.key(&field.name)?;
            self.part(field.ty).next_value(tokens)?;
        }
        tokens.take(b'}')
    }

    #[inline(never)]
    fn next_list(&mut self, element: TypeId, tokens: &mut Tokens) -> Option<()> {
        tokens.take(b'[')?;
        let start = self.open();
        let mut count = 0;
        while tokens.take(b']').is_none() {
            if count > 0 {
                tokens.take(b',')?;
            }
            self.part(element).next_value(tokens)?;
            count += 1;
        }
        self.close(start, count);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
    use super::*;
    use crate::convert::{Context, Origin};
    use pasc_vm::seeded::SplitMix64 as Random;
    use pasc_vm::types::TypeTable;
    use serde::de::DeserializeSeed;

    #[test]
    fn damaged_values_are_read_as_serde_reads_them() {
        const VALUE: &str = r#"{"id": "é 0123456789abcdef", "items": [{"count":-10,"note":null}, {"count" : 0}], "at": 922337203685477580}"#;
        let mut types = TypeTable::default();
        let mut intern = |ty| types.intern(ty).unwrap();
        let record = |name: &str, fields: &[(&str, TypeId)]| Type::Record {
            name: name.to_owned(),
            fields: Vec::from_iter(fields.iter().map(|&(name, ty)| Field {
                name: name.to_owned(),
                ty,
            })),
        };
        let [int, text, duration] = [Type::Int, Type::Text, Type::Duration].map(&mut intern);
        // An option is laid out with a `bool`.
        intern(Type::Bool);
        let note = intern(Type::Option { value: text });
        let item = intern(record("Item", &[("count", int), ("note", note)]));
        let items = intern(Type::List { element: item });
        let order = intern(record(
            "Order",
            &[("id", text), ("items", items), ("at", duration)],
        ));
        let context = Context::new(&types, &[], Origin::Trace).for_text();
        let others = Vec::from_iter("\"\\{}[]:, \t\u{c}\u{1f}01-+.en".chars());
        let mut random = Random(1);
        let mut valid = 0;
        for _ in 0..20_000 {
            let mut chars = Vec::from_iter(VALUE.chars());
            for _ in 0..=random.below(2) {
                let at = random.below(chars.len() as u64) as usize;
                let removed = at..at + random.below(2) as usize;
                chars.splice(removed, (0..random.below(2)).map(|_| random.pick(&others)));
            }
            let json = String::from_iter(chars);
            let parser = &mut serde_json::Deserializer::from_str(&json);
            let mut expected = Vec::new();
            let outcome = Typed::new(&context, order, &mut expected).deserialize(&mut *parser);
            let is_valid = matches!(outcome, Ok(Ok(()))) && parser.end().is_ok();
            let mut tokens = Tokens::new(json.as_bytes()).unwrap();
            let mut bytes = Vec::new();
            let is_read = Typed::new(&context, order, &mut bytes)
                .next_value(&mut tokens)
                .is_some();
            let found = (is_read && tokens.is_at_end()).then_some(bytes);
            assert_eq!(found, is_valid.then_some(expected), "{json}");
            valid += u32::from(found.is_some());
        }
        assert!((4000..16_000).contains(&valid), "{valid}");
    }
}
