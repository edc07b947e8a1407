//! The format of a value in a text.

use crate::source::Span;

/// What follows the colon in `"{value:*>+8,.2}"`.
#[derive(Clone, Debug)]
pub struct Format {
    /// What fills the width.
    pub fill: char,
    /// Where the value stands in the width. By default, numbers stand on the right.
    pub align: Option<Align>,
    /// `+`: a number always has a sign.
    pub has_plus: bool,
    /// `0`: zeros after the sign fill the width.
    pub has_zeros: bool,
    /// The least number of characters.
    pub width: u32,
    /// `,`: commas separate the thousands.
    pub is_grouped: bool,
    /// The digits after the point.
    pub places: Option<u32>,
    /// The last letter or sign.
    pub notation: Notation,
    /// All of it, with the colon.
    pub span: Span,
}

/// Where a value stands in its width.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    /// `<`
    Left,
    /// `^`
    Centre,
    /// `>`
    Right,
}

/// How a value is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notation {
    /// As without a format, except that a duration has its units.
    Usual,
    /// `x`
    LowerHex,
    /// `X`
    UpperHex,
    /// `b`
    Binary,
    /// `?`: as inside a record, so a text is in quotes.
    Debug,
}
