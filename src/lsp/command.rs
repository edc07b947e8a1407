//! `pasc lsp`: the language server, on stdin and stdout.

use clap::Args;
use pasc_console::exit::{Code, Failed};

/// Hovers describe the built-in functions and methods with the rows of this page.
const MANUAL: &str = include_str!("../../docs/reference/language.md");

#[derive(Args)]
pub(crate) struct LspArgs {
    /// Has no effect; some editors pass it to every language server
    #[arg(long)]
    stdio: bool,
}

/// Serves one editor. As the protocol asks, the exit code is 1 if the editor leaves without a shutdown.
pub(crate) fn lsp() -> Result<Code, Failed> {
    match crate::lsp::serve(std::io::stdin(), std::io::stdout().lock(), MANUAL) {
        Ok(true) => Ok(Code::Done),
        Ok(false) => Ok(Code::Found),
        Err(error) => Err(Failed::new(
            Code::Io,
            format!("cannot talk to the editor: {error}"),
        )),
    }
}
