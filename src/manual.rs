//! `pasc completions` and `pasc man`: what the command line says about itself, for shells and `man`.

use crate::cli::exit_codes;
use clap::{Args, Command};
use clap_mangen::Man;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::report::{count, say};
use pasc_console::target::whole_file;
use std::io;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct CompletionsArgs {
    /// Shell to generate completions for
    #[arg(value_enum)]
    shell: clap_complete::Shell,
}

#[derive(Args)]
pub(crate) struct ManArgs {
    /// Write one page per command to this directory, instead of printing the page of `pasc`
    #[arg(value_name = "DIRECTORY")]
    folder: Option<PathBuf>,
}

/// Writes the completions of a shell.
pub(crate) fn completions(args: &CompletionsArgs, mut command: Command) -> Result<Code, Failed> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut command, "pasc", &mut script);
    print(script).map(|()| Code::Done)
}

/// Writes manual pages.
pub(crate) fn man(args: &ManArgs, command: Command) -> Result<Code, Failed> {
    let mut command = command.disable_help_subcommand(true);
    command.build();
    let Some(folder) = &args.folder else {
        let (_, page) = page(command).map_err(|error| Failed::write("the manual page", &error))?;
        return print(page).map(|()| Code::Done);
    };
    let unwritten = |error| Failed::write(folder.display(), &error);
    std::fs::create_dir_all(folder).map_err(unwritten)?;
    let mut waiting = vec![command];
    let mut pages = 0;
    while let Some(command) = waiting.pop() {
        let shown = command.get_subcommands().filter(|sub| !sub.is_hide_set());
        waiting.extend(shown.cloned());
        let (name, page) = page(command).map_err(unwritten)?;
        whole_file(&folder.join(name), &page)?;
        pages += 1;
    }
    say(format!(
        "wrote {} to {}",
        count(pages, "manual page"),
        folder.display()
    ));
    Ok(Code::Done)
}

/// The manual page of a command, with the name of its file.
fn page(command: Command) -> io::Result<(String, Vec<u8>)> {
    // The exit codes have a section of their own, and stand on each page.
    // An empty date would be no field at all, and those behind it would move up.
    let page = Man::new(command.after_help(None).after_long_help(None))
        .date(" ")
        .source(concat!("pasc ", env!("CARGO_PKG_VERSION")))
        .manual("pasc");
    let name = page.get_filename();
    let mut text = Vec::new();
    page.render(&mut text)?;
    if !text.ends_with(b"\n") {
        text.push(b'\n');
    }
    text.extend(b".SH \"EXIT STATUS\"\n");
    for (code, meaning) in exit_codes() {
        text.extend(format!(".TP\n\\fB{code}\\fR\n{meaning}\n").into_bytes());
    }
    Ok((name, text))
}
