//! The runs that are swept, and the folder in which each takes place.

use std::fs;
use std::io::{PipeReader, Write, pipe};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use tempfile::TempDir;

pub(crate) const STATE: &str = "shop.state";
pub(crate) const HISTORY: &str = "shop.history";
/// A fault can send a system call anywhere, so root lets this user run pasc.
const NOBODY: u32 = 65534;

const PROGRAM: &str = r#"
message Row { day: text, account: text, cents: int }
message Seen { account: text }
message Sum { account: text, cents: int }
state { sums: map<text, int> }
on Row(m) { sums.entry(m.account, 0) += m.cents; reply Seen { account: m.account } }
on end { for account, cents in sums { send "report", Sum { account, cents } } }
invariant "no overdraft" { sums.get("ann").unwrap_or(0) >= 0 }
"#;
const WITH_STATE: &str = "program = 'shop.pasc'\nstate = 'shop.state'\n\
    [input.rows]\nfile = 'day*.csv'\nas = 'Row'\n[output.Sum]\nfile = 'sums.csv'\n";
const WITHOUT_STATE: &str = "program = 'shop.pasc'\n[input.rows]\nfile = 'day*.csv'\nas = 'Row'\n[output.Sum]\nfile = 'sums.csv'\n";
const WITH_WORKBOOK: &str = "program = 'shop.pasc'\n[input.rows]\nfile = 'day*.csv'\nas = 'Row'\n[output.Sum]\nfile = 'sums.xlsx'\n";
const DAY_1: &str = "day,account,cents\n2030-01-01,ann,5\n2030-01-01,bob,7\n2030-01-01,ann,30\n";
/// A terminal would get the name in the second line escaped.
const TRACE: &str = "{\"from\": \"c\", \"type\": \"Row\", \"body\": {\"day\": \"\", \"account\": \"ann\", \"cents\": 5}}\n\
    {\"from\": \"c\", \"type\": \"Row\", \"body\": {\"day\": \"\", \"account\": \"\u{2066}Nadia\u{2069}\", \"cents\": 7}}\n";

pub(crate) struct Scenario {
    pub(crate) name: &'static str,
    job: &'static str,
    /// The arguments of a run on the first day, if there is one.
    first_run: &'static [&'static str],
    /// The file that arrives afterwards, and its content.
    arrival: (&'static str, &'static str),
    arguments: &'static [&'static str],
    stdin: &'static str,
    /// For a run that must fail: what it says.
    pub(crate) refusal: Option<&'static str>,
}

const DAY_2: Scenario = Scenario {
    name: "day_two",
    job: WITH_STATE,
    first_run: &["run", "--new-state"],
    arrival: (
        "day2.csv",
        "day,account,cents\n2030-01-02,ann,6\n2030-01-02,eve,8\n",
    ),
    arguments: &["run"],
    stdin: "",
    refusal: None,
};

pub(crate) const ALL: &[Scenario] = &[
    DAY_2,
    Scenario {
        name: "first_day",
        first_run: &[],
        arguments: &["run", "--new-state"],
        ..DAY_2
    },
    Scenario {
        name: "pipe",
        first_run: &[],
        arguments: &[
            "run",
            "shop.pasc",
            "--trace",
            "-",
            "--output",
            "csv",
            "--only",
            "Seen",
        ],
        stdin: TRACE,
        ..DAY_2
    },
    Scenario {
        name: "recount",
        arrival: (
            "day1.csv",
            "day,account,cents\n2030-01-01,ann,5\n2030-01-01,bob,9\n2030-01-01,ann,30\n",
        ),
        arguments: &["run", "--recount"],
        ..DAY_2
    },
    Scenario {
        name: "workbook",
        job: WITH_WORKBOOK,
        first_run: &["run"],
        ..DAY_2
    },
    Scenario {
        name: "invariant",
        job: WITHOUT_STATE,
        first_run: &["run"],
        arrival: ("day2.csv", "day,account,cents\n2030-01-02,ann,-900\n"),
        refusal: Some("broken-invariant"),
        ..DAY_2
    },
    Scenario {
        name: "totals_row",
        job: WITHOUT_STATE,
        first_run: &["run"],
        arrival: (
            "day2.csv",
            "day,account,cents\n2030-01-02,ann,6\n2030-01-03,eve,8\n2030-01-04,joe,11\n2030-01-31,Total,25\n",
        ),
        refusal: Some("totals-row"),
        ..DAY_2
    },
    Scenario {
        name: "overlap",
        arrival: (
            "day2.csv",
            "day,account,cents\n2030-01-01,bob,7\n2030-01-02,eve,8\n",
        ),
        refusal: Some("overlap"),
        ..DAY_2
    },
];

/// Copies of the binary and the preloaded library, which every user can read.
pub(crate) struct Tools {
    _folder: TempDir,
    pub(crate) pasc: PathBuf,
    library: PathBuf,
}

fn open_folder(parent: &Path) -> TempDir {
    let folder = TempDir::with_prefix_in("pasc-sweep-", parent).unwrap();
    fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o777)).unwrap();
    folder
}

impl Tools {
    pub(crate) fn prepare() -> Tools {
        let folder = open_folder(&std::env::temp_dir());
        let [pasc, source, library] =
            ["pasc", "steady.c", "steady.so"].map(|name| folder.path().join(name));
        let built = std::env::var_os("PASC").unwrap_or(env!("CARGO_BIN_EXE_pasc").into());
        fs::copy(built, &pasc).unwrap();
        fs::write(&source, include_str!("steady.c")).unwrap();
        let mut compiler = Command::new("cc");
        compiler
            .args(["-shared", "-fPIC", "-O1", "-o"])
            .args([&library, &source]);
        assert!(compiler.status().unwrap().success());
        Tools {
            _folder: folder,
            pasc,
            library,
        }
    }
}

/// A scenario whose files are ready for its run.
pub(crate) struct Stage<'a> {
    pub(crate) tools: &'a Tools,
    pub(crate) scenario: &'a Scenario,
    /// Holds the job's folder, and whatever the sweep keeps beside it.
    pub(crate) root: TempDir,
    pub(crate) folder: PathBuf,
}

impl<'a> Stage<'a> {
    pub(crate) fn new(tools: &'a Tools, scenario: &'a Scenario) -> Stage<'a> {
        // In memory, a sync takes no time.
        let root = open_folder(Path::new("/dev/shm"));
        let folder = root.path().join("job");
        fs::create_dir(&folder).unwrap();
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).unwrap();
        for (name, text) in [
            ("shop.pasc", PROGRAM),
            ("pasc.toml", scenario.job),
            ("day1.csv", DAY_1),
        ] {
            fs::write(folder.join(name), text).unwrap();
        }
        let stage = Stage {
            tools,
            scenario,
            root,
            folder,
        };
        if !scenario.first_run.is_empty() {
            let first = stage.pasc(scenario.first_run);
            assert!(first.status.success(), "{first:?}");
        }
        let (name, text) = scenario.arrival;
        fs::write(stage.folder.join(name), text).unwrap();
        stage
    }

    pub(crate) fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.folder).env_clear();
        command
            .env("PATH", "/usr/bin:/bin")
            .env("LD_PRELOAD", &self.tools.library);
        command.env("XDG_CACHE_HOME", self.root.path());
        if nix::unistd::geteuid().is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }

    pub(crate) fn pasc(&self, arguments: &[&str]) -> Output {
        self.command(&self.tools.pasc)
            .args(arguments)
            .output()
            .unwrap()
    }

    /// Adds the arguments and the streams of the swept run, and returns the end of its stdout.
    pub(crate) fn complete(&self, command: &mut Command, has_two_cores: bool) -> PipeReader {
        let (stdin, mut feeder) = pipe().unwrap();
        feeder.write_all(self.scenario.stdin.as_bytes()).unwrap();
        let (printed, stdout) = pipe().unwrap();
        command
            .args(self.scenario.arguments)
            .arg(format!("--two-cores={has_two_cores}"));
        command.stdin(stdin).stdout(stdout).stderr(Stdio::null());
        printed
    }
}
