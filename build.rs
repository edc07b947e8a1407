//! Embeds the programs and cluster files of the servers, and the commit.

use std::error::Error;
use std::fmt::Write;
use std::path::{Path, PathBuf};

/// The servers that `builtin:` can name.
const SERVERS: [&str; 3] = ["paxos", "simplekv", "zookeeper"];

fn main() -> Result<(), Box<dyn Error>> {
    let root = PathBuf::from(std::env::var("CARGO_MANIFEST_DIR")?);
    name_build(&root);
    if std::env::var("CARGO_CFG_TARGET_OS")? == "linux" {
        // The binary records its checksum under this id, which not every linker adds by itself.
        println!("cargo::rustc-link-arg-bins=-Wl,--build-id");
    }

    let mut sources = Vec::new();
    for server in SERVERS {
        let folder = root.join("servers").join(server);
        let simulated = files(&folder.join("tests"), &["toml"])?.into_iter();
        let simulated = simulated.map(|(name, path)| (format!("tests/{name}"), path));
        let own = [files(&folder, &["toml"])?, programs(&folder)?].concat();
        for (name, path) in own.into_iter().chain(simulated) {
            // Watching the folder would rebuild pasc whenever a server saves its state there.
            println!("cargo::rerun-if-changed={}", path.display());
            sources.push((format!("{server}/{name}"), path));
        }
    }
    write_table("SOURCES", sources.into_iter())
}

/// `PASC_COMMIT` names the commit where git cannot, as in a build from an archive.
fn name_build(root: &Path) {
    println!("cargo::rerun-if-env-changed=PASC_COMMIT");
    let commit = std::env::var("PASC_COMMIT")
        .ok()
        .filter(|it| !it.is_empty())
        .or_else(|| checked_out(root));
    let suffix = commit
        .as_ref()
        .map_or(String::new(), |it| format!(" ({it})"));
    println!(
        "cargo::rustc-env=PASC_VERSION={}{suffix}",
        env!("CARGO_PKG_VERSION")
    );
    if let Some(commit) = commit {
        println!("cargo::rustc-env=PASC_BUILT_FROM={commit}");
    }
}

/// Sources that merely lie inside another repository have no commit.
fn checked_out(root: &Path) -> Option<String> {
    let ask = |arguments: &[&str]| {
        let output = std::process::Command::new("git")
            .args(["--git-dir=.git", "rev-parse"])
            .args(arguments)
            .current_dir(root)
            .output()
            .ok()?;
        output
            .status
            .success()
            .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    for name in ["HEAD", "logs/HEAD"] {
        let path = root.join(ask(&["--git-path", name])?);
        if path.exists() {
            println!("cargo::rerun-if-changed={}", path.display());
        }
    }
    ask(&["--short=7", "HEAD"])
}

/// The relative and full paths of the source files in a folder and below, without tests and hidden folders.
fn programs(folder: &Path) -> Result<Vec<(String, PathBuf)>, Box<dyn Error>> {
    let mut found = files(folder, &["pasc"])?;
    found.retain(|(name, _)| !name.ends_with("_test.pasc"));
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.file_type()?.is_dir() && name != "tests" && !name.starts_with('.') {
            let inside = programs(&entry.path())?.into_iter();
            found.extend(inside.map(|(file, path)| (format!("{name}/{file}"), path)));
        }
    }
    found.sort();
    Ok(found)
}

/// The names and paths of a folder's files with these extensions, sorted.
fn files(folder: &Path, extensions: &[&str]) -> Result<Vec<(String, PathBuf)>, Box<dyn Error>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let extension = entry.path().extension().map(ToOwned::to_owned);
        if extension.is_some_and(|found| extensions.iter().any(|wanted| found == *wanted)) {
            files.push((entry.file_name().to_string_lossy().into(), entry.path()));
        }
    }
    files.sort();
    Ok(files)
}

/// Writes a static table with the key and content of each file.
fn write_table(
    name: &str,
    files: impl Iterator<Item = (String, PathBuf)>,
) -> Result<(), Box<dyn Error>> {
    let mut table = format!("static {name}: &[(&str, &str)] = &[\n");
    for (key, path) in files {
        writeln!(table, "    ({key:?}, include_str!({path:?})),")?;
    }
    table.push_str("];\n");
    let out = Path::new(&std::env::var("OUT_DIR")?).join(name.to_lowercase() + ".rs");
    Ok(std::fs::write(out, table)?)
}
