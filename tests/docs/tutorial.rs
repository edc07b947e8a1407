//! Follows the tutorials in a shell, as their readers do, and compares the output with each page.

use crate::common::{PATIENCE, content, folder, free_ports, patched, root, text, use_free_ports};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};

/// Follows the output of each command, with its exit code and the working directory.
const END: &str = "end of command: ";

/// A shell with `pasc` on its path. Dropping it kills everything that it started.
struct Shell {
    child: Child,
    lines: Receiver<String>,
    directory: PathBuf,
}

impl Shell {
    fn start(directory: PathBuf) -> Shell {
        let binaries = Path::new(crate::common::executable()).parent().unwrap();
        let path = format!("{}:{}", text(binaries), std::env::var("PATH").unwrap());
        let mut child = Command::new("sh")
            .env("PATH", path)
            .current_dir(&directory)
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            output
                .lines()
                .map_while(Result::ok)
                .try_for_each(|line| sender.send(line))
        });
        Shell {
            child,
            lines,
            directory,
        }
    }

    /// Returns the exit code, and stdout and stderr together.
    fn run(&mut self, command: &str) -> (String, String) {
        let input = self.child.stdin.as_mut().unwrap();
        writeln!(
            input,
            "{{ {command}\n}} 2>&1 </dev/null; echo \"{END}$? $PWD\""
        )
        .unwrap();
        let mut output = String::new();
        loop {
            let line = self.lines.recv_timeout(2 * PATIENCE);
            let line = line.unwrap_or_else(|_| panic!("`{command}` does not end:\n{output}"));
            if let Some((code, directory)) =
                line.strip_prefix(END).and_then(|end| end.split_once(' '))
            {
                self.directory = directory.into();
                return (code.to_owned(), output);
            }
            output += &(line + "\n");
        }
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        let kill = format!("kill -9 -{}", self.child.id());
        let _ = Command::new("sh").args(["-c", &kill]).status();
        let _ = self.child.wait();
    }
}

/// Whether the output is what the page shows, where `…` stands for any text.
fn matches(shown: &str, output: &str) -> bool {
    let Some((start, rest)) = shown.split_once('…') else {
        return shown.trim_end() == output.trim_end();
    };
    let rest = rest.strip_prefix('\n').unwrap_or(rest);
    output.strip_prefix(start).is_some_and(|output| {
        let mut places = output
            .char_indices()
            .map(|(at, _)| at)
            .chain([output.len()]);
        places.any(|at| matches(rest, &output[at..]))
    })
}

/// `port` replaces the first of the page's ports for HTTP, if the page starts a cluster.
fn run_session(shell: &mut Shell, session: &str, port: Option<u16>) {
    let mut session = format!("\n{session}");
    if let Some(port) = port {
        for n in 0..3 {
            session = session.replace(&(8080 + n).to_string(), &format!("$((HTTP + {n}))"));
        }
        session = session.replace("HTTP", &port.to_string());
    }
    for step in session.split("\n$ ").skip(1) {
        let (line, shown) = step.split_once('\n').unwrap_or((step, ""));
        let (command, code) = line.split_once("   # exits ").unwrap_or((line, "0"));
        let (found, output) = shell.run(command);
        assert_eq!(found, code, "{command}\n{output}");
        assert!(matches(shown, &output), "{command}\n{output}");
        if let Some(port) = port.filter(|_| command.starts_with("cd ")) {
            use_free_ports(&shell.directory);
            let path = shell.directory.join("cluster.toml");
            let cluster = std::fs::read_to_string(&path).unwrap();
            let cluster = cluster.replace("{n+8079}", &format!("{{n+{}}}", port - 1));
            std::fs::write(path, cluster).unwrap();
        }
    }
}

fn apply(diff: &str, path: &Path) {
    let program = std::fs::read_to_string(path).unwrap();
    std::fs::write(path, patched(&program, diff)).unwrap();
}

/// Follows a page of `docs/`. Its `diff` blocks change `program`, unless the text before them ends with the job file's name.
fn follow(page: &str, program: &str, port: Option<u16>) {
    let mut shell = Shell::start(folder(page.rsplit('/').next().unwrap()));
    let page = content(&format!("docs/{page}.md"));
    let parts: Vec<&str> = page.split("```").collect();
    assert!(page.contains("```console"));
    for [before, block] in parts.as_chunks().0 {
        let (language, block) = block.split_once('\n').unwrap();
        let name = before
            .split_once("Save this as `")
            .and_then(|(_, rest)| rest.split('`').next());
        let is_job_file = before.trim_end().ends_with("`pasc.toml`:");
        let changed = if is_job_file { "pasc.toml" } else { program };
        let program = shell.directory.join(changed);
        match (language, name) {
            (_, Some(name)) => std::fs::write(shell.directory.join(name), block).unwrap(),
            ("console", _) => run_session(&mut shell, block, port),
            ("diff", _) => apply(block, &program),
            // These commands build pasc.
            ("sh", _) => assert!(block.starts_with("cargo build "), "{block}"),
            _ => assert!(
                std::fs::read_to_string(program).unwrap().starts_with(block),
                "{block}"
            ),
        }
    }
}

#[test]
fn the_first_tutorial_does_what_it_shows() {
    follow("learning/first-program", "sales.pasc", None);
}

#[test]
fn the_page_on_traces_does_what_it_shows() {
    follow("learning/traces", "doors.pasc", None);
}

#[test]
fn the_page_on_debugging_does_what_it_shows() {
    follow("learning/debugging", "bank.pasc", None);
}

#[test]
fn the_page_on_bytecode_does_what_it_shows() {
    follow("learning/listings", "counter.pasc", None);
}

#[test]
fn the_page_on_histories_does_what_it_shows() {
    follow("reference/history", "shop.pasc", None);
}

#[test]
#[ignore = "second tier: needs curl"]
fn the_tutorial_does_what_it_shows() {
    follow("learning/tutorial", "bank.pasc", Some(free_ports(3)));
}

#[test]
fn the_sessions_in_the_readme_print_what_they_show() {
    let readme = content("README.md").replace("cargo run -p pasc-run --", "pasc");
    assert!(readme.contains("```console\n"));
    let mut shell = Shell::start(root());
    for rest in readme.split("```console\n").skip(1) {
        run_session(&mut shell, rest.split("```").next().unwrap(), None);
    }
    for input in content("docs/first/trace.jsonl").lines() {
        assert!(readme.contains(input), "{input}");
    }
}
