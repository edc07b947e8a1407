//! Only Linux on x86-64 allows what `pasc inject --attach` does.

use crate::cli::inject::InjectArgs;
use pasc_console::exit::{Code, Failed};
use pasc_load::Load;

pub(super) fn attach(_: &InjectArgs, _: &Load) -> Result<Code, Failed> {
    Err(Failed::new(Code::Usage, "`--attach` needs Linux on x86-64"))
}
