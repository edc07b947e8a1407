//! Pads decimals and floats with zeros. Nothing is ever rounded.

/// The least number of digits after the point, for one value.
#[derive(Clone, Copy, Default)]
pub struct Places<'s> {
    /// Each is for all fields, or for one that is named as `net` or `Invoice.net`.
    settings: &'s [(Option<String>, u32)],
    pub count: u32,
}

impl<'s> Places<'s> {
    #[inline]
    pub fn new(settings: &'s [(Option<String>, u32)]) -> Places<'s> {
        let general = settings.iter().rfind(|(field, _)| field.is_none());
        Places {
            settings,
            count: general.map_or(0, |(_, count)| *count),
        }
    }

    /// A field without a setting has the places of the value that holds it.
    #[inline]
    pub fn of_field(mut self, record: &str, field: &str) -> Places<'s> {
        for (name, count) in self.settings {
            if let Some(name) = name
                && (name == field || name.rsplit_once('.') == Some((record, field)))
            {
                self.count = *count;
            }
        }
        self
    }

    /// Pads the float that `out` has from `start` on. One such as `inf` or `1e300` stays as it is.
    #[inline]
    pub(crate) fn pad(self, start: usize, out: &mut String) {
        if self.count == 0 || out[start..].contains(char::is_alphabetic) {
            return;
        }
        if !out[start..].contains('.') {
            out.push('.');
        }
        let written = out.bytes().rev().take_while(u8::is_ascii_digit).count();
        out.extend((written..self.count as usize).map(|_| '0'));
    }
}
