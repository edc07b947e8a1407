//! Constants that each lane builds once, when the process starts, such as the table of a `const` map.
//!
//! They are the fields of [`Program::params_record`] after the parameters, so code reads them as it reads a parameter.
//! Their values are the defaults of those fields. No host can set them, and they are not part of the state.

use super::types::{Field, Type, TypeId};
use super::{FieldDefault, Program};

impl Program {
    /// The prebuilt constants.
    pub(crate) fn prebuilt(&self) -> impl Iterator<Item = (&Field, &FieldDefault)> {
        let fields = self.types.fields(self.params_record);
        let defaults = self.lifetime.defaults.iter();
        let values = defaults.filter(|it| it.record == self.params_record);
        fields.iter().skip(self.params.len()).zip(values)
    }

    /// Whether each field after the parameters has its value, in the order of the fields.
    pub(crate) fn has_prebuilt_values(&self) -> bool {
        let fields = self.params.len()..self.types.fields(self.params_record).len();
        fields.eq(self.prebuilt().map(|(_, value)| value.field as usize))
    }

    /// [`Program::params_record`] without the prebuilt constants. A verified program has this type.
    pub(crate) fn settable_record(&self) -> Option<TypeId> {
        let Type::Record { name, fields } = self.types.get(self.params_record)? else {
            return None;
        };
        let (name, fields) = (name.clone(), fields.get(..self.params.len())?.to_vec());
        self.types.known_id(&Type::Record { name, fields }).ok()
    }
}
