//! Names a word of a value by the fields that lead to it, such as `hold.amount`.

use super::distinct::numbered;
use pasc_vm::program::abi::{ENTRY_KEY, entry_value};
use pasc_vm::types::{Type, TypeId, TypeTable};

/// A part of a value.
#[derive(Clone)]
pub(super) struct Path {
    /// The type of the whole value.
    pub(super) root: TypeId,
    /// Empty for the whole value.
    pub(super) fields: Vec<String>,
    pub(super) ty: TypeId,
    /// The enum whose tag this part is.
    pub(super) tag_of: Option<TypeId>,
    /// The types of the values that contain this part, itself included, each with the part's offset in that value.
    pub(super) containers: Vec<(TypeId, u32)>,
}

impl Path {
    fn whole(ty: TypeId) -> Path {
        Path {
            root: ty,
            fields: Vec::new(),
            ty,
            tag_of: None,
            containers: Vec::new(),
        }
    }

    fn child(&self, name: String, ty: TypeId) -> Path {
        let fields = self.fields.iter().cloned().chain([name]).collect();
        Path {
            root: self.root,
            fields,
            ty,
            tag_of: None,
            containers: self.containers.clone(),
        }
    }

    pub(super) fn dotted(&self) -> String {
        self.fields.join(".")
    }
}

/// The parts that start `offset` words into a value, from the outermost to the single word.
pub(super) fn in_value(types: &TypeTable, ty: TypeId, offset: u32) -> Vec<Path> {
    descend(types, Path::whole(ty), offset)
}

/// The same for an entry of a map or set.
pub(super) fn in_entry(types: &TypeTable, map: TypeId, offset: u32) -> Vec<Path> {
    let whole = Path::whole(map);
    let value_start = entry_value(types, map);
    match types.get(map).and_then(Type::entries) {
        Some((_, Some(value))) if offset >= value_start => descend(
            types,
            whole.child("value".to_owned(), value),
            offset - value_start,
        ),
        Some((key, _)) if offset >= ENTRY_KEY => descend(
            types,
            whole.child("key".to_owned(), key),
            offset - ENTRY_KEY,
        ),
        _ => Vec::new(),
    }
}

fn descend(types: &TypeTable, mut path: Path, mut offset: u32) -> Vec<Path> {
    let mut paths = Vec::new();
    while offset < types.width(path.ty) {
        path.containers.push((path.ty, offset));
        if offset == 0 {
            paths.push(path.clone());
        }
        let parent = path.ty;
        let Some(index) = field_at(types, parent, offset) else {
            break;
        };
        offset -= types.field_offset(parent, index);
        path = path.child(
            field_name(types, parent, index),
            types.fields(parent)[index].ty,
        );
        path.tag_of = (index == 0 && !types.variants(parent).is_empty()).then_some(parent);
    }
    paths
}

/// The last field that starts at or before a word.
fn field_at(types: &TypeTable, ty: TypeId, offset: u32) -> Option<usize> {
    let mut range = 0..types.fields(ty).len();
    while range.len() > 1 {
        let middle = range.start.midpoint(range.end);
        if types.field_offset(ty, middle) <= offset {
            range.start = middle;
        } else {
            range.end = middle;
        }
    }
    range.next()
}

fn field_name(types: &TypeTable, ty: TypeId, index: usize) -> String {
    let fields = types.fields(ty);
    match (types.get(ty), index) {
        (Some(Type::Option { .. }), 0) => "is_some".to_owned(),
        (Some(Type::Option { .. }), _) => "value".to_owned(),
        (Some(Type::Enum { .. }), 0) => "tag".to_owned(),
        // Variants share their slots by type, so the type is the name that a new variant is least likely to change.
        (Some(Type::Enum { .. }), _) => {
            let slot = fields[index].ty;
            let earlier = fields[1..index].iter().filter(|field| field.ty == slot);
            numbered(&types.name(slot), earlier.count())
        }
        _ => fields[index].name.clone(),
    }
}
