//! How long a large program takes to compile: makes one of 10,000 lines of handlers as people write
//! them, and one with a long `match`. Compiles each five times, and prints the median. Fails above one second.
#![allow(
    clippy::disallowed_macros,
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    reason = "it measures time"
)]

use std::fmt::Write;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use pasc_lang::{Options, SourceFile, compile_with};

/// The least number of lines.
const LINES: usize = 10_000;
/// The arms of the long `match`.
const ARMS: usize = 100;
/// How often each is compiled.
const ROUNDS: usize = 5;
/// The longest time that the median may take.
const MOST: Duration = Duration::from_secs(1);

/// How many loops of its own a timer's handler has.
const AUDITS: usize = 5;

fn audit(n: usize, at: usize) -> String {
    format!(
        r#"    for key, entry in table{n} {{
        if entry.term > term - {at} and key % {n}1 != {at} {{
            continue
        }}
        let known = counts.get_or("{{key}} at {at}", {at})
        if known >= entry.clients.len() or entry.command.starts_with("x{at}") {{
            pinned.insert(key + known)
        }} else {{
            counts[entry.command] = known + 1
        }}
    }}
"#
    )
}

/// One part of the program: messages, functions, handlers and a test of their own.
fn part(n: usize) -> String {
    let audits: String = (0..AUDITS).map(|at| audit(n, at)).collect();
    format!(
        r#"
record Entry{n} {{ term: int, command: text, clients: set<address> }}
enum Role{n} {{ Follower, Candidate(int, set<address>), Leader }}
message Append{n} {{ term: int, entries: list<Entry{n}>, commit: int }}
message Vote{n}   {{ term: int, last: int }}
message Reply{n}  {{ term: int, granted: bool, note: text }}

timer election{n}

/// The last term of a log.
fn last_term{n}(log: list<Entry{n}>) -> int {{
    match log.last() {{
        some(entry) => entry.term
        none => 0
    }}
}}

proc forget{n}(below: int) {{
    for key, entry in table{n} {{
        if entry.term < below and key not in pinned {{
            table{n}.remove(key)
        }}
    }}
}}

on Append{n}(m) when m.term >= term {{
    term = m.term
    for i, entry in m.entries {{
        if entry.command.is_empty() {{
            continue
        }}
        table{n}[m.commit + i] = entry
        counts["{{m.term}} of {{i}}"] = counts.get_or(entry.command, 0) + 1
    }}
    let late = [entry.command for _, entry in table{n} if entry.term < m.term]
    if late.len() > 3 {{
        forget{n}(m.term - 1)
    }} else if let some(first) = late.first() {{
        reply Reply{n} {{ term, granted: true, note: "{{first}} first" }}
        return
    }}
    set election{n} in 150ms + {n} * 1us
    reply Reply{n} {{ term, granted: sum(1 for key in pinned if key > {n}) == 0, note: "" }}
}}

on Append{n}(m) {{ reply Reply{n} {{ term, granted: false, note: "stale by {{term - m.term}}" }} }}

on Vote{n}(m) {{
    let up_to_date = m.last >= last_term{n}(table{n}.values())
    match role{n} {{
        Role{n}.Candidate(at, votes) if at == m.term => {{
            let all_votes = votes.union({{sender}})
            role{n} = if 2 * all_votes.len() > 5 {{ Role{n}.Leader }} else {{ Role{n}.Candidate(at, all_votes) }}
        }}
        Role{n}.Leader => return
        _ => {{
            if m.term > term and up_to_date {{
                term = m.term
                role{n} = Role{n}.Follower
            }}
        }}
    }}
    var left = m.last
    while left > 0 {{
        left = left / 2 - 1
        pinned.insert(left % 64)
    }}
    reply Reply{n} {{ term, granted: up_to_date, note: "" }}
}}

on timer election{n} {{
    term += 1
    role{n} = Role{n}.Candidate(term, {{self}})
{audits}    broadcast peers, Vote{n} {{ term, last: last_term{n}(table{n}.values()) }}
    set election{n} in 150ms + random(150) * 1ms
}}

test "a vote {n}" {{
    send Vote{n} {{ term: 3, last: 7 }} from "b"
    expect Reply{n} {{ granted: true }} to "b"
    assert term == 3 and pinned.len() >= 1
}}
"#
    )
}

fn program() -> String {
    let (mut parts, mut state) = (String::new(), String::new());
    for n in 0.. {
        if parts.lines().count() >= LINES {
            break;
        }
        parts += &part(n);
        let _ = writeln!(
            state,
            "    role{n}: Role{n} = Role{n}.Follower\n    table{n}: map<int, Entry{n}>"
        );
    }
    format!(
        "//! Many handlers.\n\nparam peers: list<address> = [\"a\", \"b\", \"c\"]\n\nstate {{\n    term: int = 0\n    \
         pinned: set<int>\n    counts: map<text, int>\n{state}}}\n{parts}"
    )
}

/// One handler, into which all procs are inlined.
fn long_match() -> String {
    let (mut procs, mut arms) = (String::new(), String::new());
    for n in 0..ARMS {
        let _ = writeln!(
            procs,
            r#"proc command{n}(key: text, count: int) -> Answer {{
    let rich = accounts.values().filter(it => it.balance > {n})
    for account in rich {{ if count == 3 {{ return Answer.One(account) }} }}
    if count == 4 {{ return Answer.Many(rich) }}
    var top = rich[0]
    top.history.push(count)
    let second = rich[1]
    accounts[key].history.push(1)
    best.push(top)
    if count == 2 {{ return Answer.One(second) }}
    Answer.No("{{key}} at {n}")
}}"#
        );
        let _ = writeln!(arms, "        {n} => command{n}(m.key, m.count)");
    }
    format!(
        "record Account {{ balance: int, name: text, history: list<int> }}
enum Answer {{ No(text), One(Account), Many(list<Account>) }}
message Do {{ command: int, key: text, count: int }}
message Done {{ answer: Answer }}
state {{ accounts: map<text, Account>, best: list<Account> }}
{procs}on Do(m) {{
    let answer = match m.command {{
{arms}        _ => Answer.No(m.key)
    }}
    reply Done {{ answer }}
}}
"
    )
}

fn main() -> ExitCode {
    let results = [program(), long_match()].map(is_quick);
    if results.contains(&false) {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    }
}

fn is_quick(text: String) -> bool {
    let source = SourceFile::new("large.pasc", text);
    let mut times = Vec::new();
    for _ in 0..ROUNDS {
        let start = Instant::now();
        let compiled = compile_with(&source, Options::with_tests);
        times.push(start.elapsed());
        if let Err(found) = compiled {
            for one in found.iter().filter(|one| one.is_error()).take(3) {
                println!("{}", pasc_lang::render(one, &source));
            }
            return false;
        }
    }
    times.sort();
    let median = times[times.len() / 2];
    println!(
        "{} lines, {} bytes: median {median:.1?} of {ROUNDS}, all {times:.1?}",
        source.text.lines().count(),
        source.text.len()
    );
    median < MOST
}
