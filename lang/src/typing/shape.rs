//! Which values patterns leave over, and which patterns are of no use.
//!
//! In: the shapes of patterns, row by row, and the types of the values. Out: whether some value has
//! the last shape and none of the rows', with an example.

use pasc_vm::types::{Type, TypeId, TypeTable};

/// What a pattern asks of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// Nothing.
    Any,
    /// That it is this one of its type's constructors, and its parts have these shapes.
    Made(usize, Vec<Shape>),
    /// That it is this literal.
    Literal(String),
}

impl Shape {
    /// The shape of a record or tuple whose parts have these shapes.
    pub(super) fn of_parts(parts: Vec<Shape>) -> Shape {
        match parts.iter().all(|part| *part == Shape::Any) {
            true => Shape::Any,
            false => Shape::Made(0, parts),
        }
    }

    /// Whether a value may have both shapes.
    pub(super) fn overlaps(&self, other: &Shape) -> bool {
        match (self, other) {
            (Shape::Made(ours, parts), Shape::Made(theirs, others)) => {
                ours == theirs && parts.iter().zip(others).all(|(a, b)| a.overlaps(b))
            }
            _ => true,
        }
    }
}

/// A way to make a value of a type.
struct Constructor {
    name: String,
    /// The names of its parts, if they have names.
    fields: Vec<String>,
    parts: Vec<TypeId>,
}

impl Constructor {
    fn new(name: &str, parts: Vec<TypeId>) -> Self {
        Constructor {
            name: name.to_string(),
            fields: Vec::new(),
            parts,
        }
    }

    /// A value made of these parts, as a pattern.
    fn pattern(&self, parts: &[String]) -> String {
        if self.fields.is_empty() {
            return match parts {
                [] => self.name.clone(),
                _ => format!("{}({})", self.name, parts.join(", ")),
            };
        }
        let fields = self.fields.iter().zip(parts);
        let fields = fields.filter(|(_, part)| *part != "_");
        let fields: Vec<String> = fields
            .map(|(name, part)| format!("{name}: {part}"))
            .collect();
        match fields[..] {
            [] => "_".to_string(),
            _ => format!("{} {{ {} }}", self.name, fields.join(", ")),
        }
    }
}

/// How many steps the search may take; patterns that need more are taken to leave something over.
const MAX_STEPS: usize = 100_000;

/// A search for a value that rows of shapes leave over.
pub(super) struct Search<'t> {
    types: &'t TypeTable,
    steps: usize,
}

impl<'t> Search<'t> {
    pub(super) fn new(types: &'t TypeTable) -> Self {
        Search { types, steps: 0 }
    }

    /// All ways to make a value of the type; `None` if there are too many to list.
    fn constructors(&self, ty: TypeId) -> Option<Vec<Constructor>> {
        let plain = |name: &str| Constructor::new(name, Vec::new());
        Some(match self.types.get(ty)? {
            Type::Bool => vec![plain("false"), plain("true")],
            Type::Option { value } => vec![plain("none"), Constructor::new("some", vec![*value])],
            Type::Tuple { elements } => vec![Constructor::new("", elements.clone())],
            Type::Record { name, fields } => vec![Constructor {
                name: name.split('<').next().unwrap_or("").to_string(),
                fields: fields.iter().map(|field| field.name.clone()).collect(),
                parts: fields.iter().map(|field| field.ty).collect(),
            }],
            Type::Enum { name, variants } => variants
                .iter()
                .map(|variant| {
                    let name = format!("{name}.{}", variant.name);
                    Constructor::new(&name, variant.fields.clone())
                })
                .collect(),
            _ => return None,
        })
    }

    /// Values of these types, as patterns, that have the shapes of `wanted` and of none of the rows.
    pub(super) fn left_over(
        &mut self,
        rows: &[Vec<Shape>],
        wanted: &[Shape],
        types: &[TypeId],
    ) -> Option<Vec<String>> {
        // This comes before the limit, so a `match` that ends in `_` is complete whatever its size.
        let takes_all = |row: &Vec<Shape>| row.iter().all(|shape| *shape == Shape::Any);
        if rows.iter().any(takes_all) {
            return None;
        }
        self.steps += 1;
        let ((first, rest), (ty, other_types)) = match (wanted.split_first(), types.split_first()) {
            (Some(wanted), Some(types)) => (wanted, types),
            _ => return Some(Vec::new()),
        };
        if self.steps > MAX_STEPS {
            return Some(vec!["_".to_string(); types.len()]);
        }
        let is_any = |row: &Vec<Shape>| matches!(row.first(), Some(Shape::Any));
        let constructors = self.constructors(*ty);
        match (first, constructors) {
            (Shape::Any, Some(list)) if !rows.iter().all(is_any) => {
                // Only rows that take anything match a constructor that no row names. They match all others too,
                // so if they leave nothing over for this one, they leave nothing over at all.
                let is_named = |index: &usize| {
                    let mut firsts = rows.iter().map(|row| &row[0]);
                    firsts.any(|first| matches!(first, Shape::Made(made, _) if made == index))
                };
                let unnamed = (0..list.len()).find(|index| !is_named(index));
                let tried = unnamed.map_or(0..list.len(), |index| index..index + 1);
                tried.into_iter().find_map(|index| {
                    let constructor = &list[index];
                    let parts = vec![Shape::Any; constructor.parts.len()];
                    let wanted = [parts, rest.to_vec()].concat();
                    self.made(rows, index, constructor, &wanted, other_types)
                })
            }
            (Shape::Made(index, shapes), Some(list)) => {
                let constructor = list.get(*index)?;
                let wanted = [shapes.clone(), rest.to_vec()].concat();
                self.made(rows, *index, constructor, &wanted, other_types)
            }
            (literal, _) => {
                // Rows with another literal do not take it; rows with any literal do not take all.
                let takes = |row: &&Vec<Shape>| is_any(row) || row.first() == Some(literal);
                let rows: Vec<Vec<Shape>> = rows
                    .iter()
                    .filter(takes)
                    .map(|row| row[1..].to_vec())
                    .collect();
                let mut found = self.left_over(&rows, rest, other_types)?;
                found.insert(0, "_".to_string());
                Some(found)
            }
        }
    }

    /// As [`Search::left_over`], for values made by one constructor, whose parts stand in front.
    fn made(
        &mut self,
        rows: &[Vec<Shape>],
        index: usize,
        constructor: &Constructor,
        wanted: &[Shape],
        other_types: &[TypeId],
    ) -> Option<Vec<String>> {
        let parts = &constructor.parts[..];
        let expand = |row: &Vec<Shape>| {
            let inner = match row.first()? {
                Shape::Any => vec![Shape::Any; parts.len()],
                Shape::Made(made, shapes) if *made == index => shapes.clone(),
                _ => return None,
            };
            Some([&inner[..], &row[1..]].concat())
        };
        let rows: Vec<Vec<Shape>> = rows.iter().filter_map(expand).collect();
        let types = [parts, other_types].concat();
        let mut found = self.left_over(&rows, wanted, &types)?;
        let others = found.split_off(parts.len());
        Some([vec![constructor.pattern(&found)], others].concat())
    }
}
