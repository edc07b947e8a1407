//! Kills an application while work and letters are under way. `PASC_KILLS` sets how often.

use crate::mail::{PAYROLL, Payroll, Reply, Request};
use crate::{new_directory, program};
use std::hash::{BuildHasher, RandomState};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

/// Tells the test that it is the application, in a process of its own.
const DIRECTORY: &str = "PASC_TEST_APPLICATION";
const PEOPLE: i64 = 100;

async fn open(directory: &Path) -> Payroll {
    let source = PAYROLL.replace("for 5", "for 30");
    Payroll::open_or_create(program(&source), directory)
        .await
        .unwrap()
}

/// Handles the next letter before it acknowledges it.
async fn next_slip<T>(payroll: &Payroll, handle: impl FnOnce(i64) -> T) -> T {
    let event = payroll.next_event().await.unwrap();
    let Reply::Slip { number } = event.message else {
        panic!("{event:?}");
    };
    let result = handle(number);
    payroll.acknowledge(&event).await.unwrap();
    result
}

async fn run_application(directory: &Path) {
    let payroll = open(directory).await;
    loop {
        payroll
            .call(&Request::PayAll { count: PEOPLE })
            .await
            .unwrap();
        for _ in 0..PEOPLE {
            next_slip(&payroll, |number| eprintln!("{number}")).await;
        }
    }
}

/// Returns the letters that the application has handled.
fn start_and_kill(directory: &Path) -> Vec<i64> {
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args(["kills::", "--nocapture"])
        .env(DIRECTORY, directory)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let mut numbers = lines
        .map(Result::unwrap)
        .map(|line| line.parse().expect(&line));
    let count = 1 + RandomState::new().hash_one(()) as usize % 150;
    let mut handled = Vec::from_iter(numbers.by_ref().take(count));
    child.kill().unwrap();
    child.wait().unwrap();
    handled.extend(numbers);
    handled
}

#[tokio::test]
async fn no_work_is_lost_or_doubled_and_no_letter_is_lost() {
    if let Some(directory) = std::env::var_os(DIRECTORY) {
        return run_application(directory.as_ref()).await;
    }
    let kills = std::env::var("PASC_KILLS").map_or(10, |kills| kills.parse().unwrap());
    let directory = new_directory("kills");
    let mut highest = 0;
    let mut note = |number: i64| {
        assert!(number <= highest + 1, "the letter after {highest} is lost");
        highest = highest.max(number);
        highest
    };
    for number in (0..kills).flat_map(|_| start_and_kill(&directory)) {
        note(number);
    }

    let payroll = open(&directory).await;
    let Ok(Reply::Status { ordered, .. }) = payroll.call(&Request::PayAll { count: 1 }).await
    else {
        panic!("the last order has failed");
    };
    assert!(ordered > kills * PEOPLE);
    let rest = async { while next_slip(&payroll, &mut note).await < ordered {} };
    let patience = std::time::Duration::from_secs(900);
    tokio::time::timeout(patience, rest)
        .await
        .expect("work is lost");
    let all_paid_once = Reply::Status {
        ordered,
        paid: ordered,
        sum: (1..=ordered).sum(),
    };
    assert_eq!(payroll.call(&Request::Ask).await, Ok(all_paid_once));
    println!("{kills} kills, {ordered} people paid once");
}
