//! Messages to `self` and letters survive a close, and another version of the program.

use crate::{new_directory, program};
use pasc_embed::{Cause, Durable, Error, Event};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

pub(crate) const PAYROLL: &str = include_str!("payroll.pasc");

#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    PayAll { count: i64 },
    Tip,
    TipLater,
    Ask,
}

#[derive(Deserialize, PartialEq, Debug)]
pub(crate) enum Reply {
    Status { ordered: i64, paid: i64, sum: i64 },
    Slip { number: i64 },
    Note,
}

pub(crate) type Payroll = Durable<Request, Reply>;

async fn open(directory: &Path) -> Payroll {
    Payroll::open_or_create(program(PAYROLL), directory)
        .await
        .unwrap()
}

/// Returns once the mailbox is full, so the rest of the work waits.
async fn begin(name: &str, count: i64) -> (Payroll, PathBuf) {
    let directory = new_directory(name);
    let payroll = open(&directory).await;
    payroll.call(&Request::PayAll { count }).await.unwrap();
    while paid(&payroll).await < 5 {}
    (payroll, directory)
}

async fn paid(payroll: &Payroll) -> i64 {
    match payroll.call(&Request::Ask).await.unwrap() {
        Reply::Status { paid, .. } => paid,
        other => panic!("{other:?}"),
    }
}

async fn finish_slip(payroll: &Payroll, number: i64) {
    let event = expect_slip(payroll, number).await;
    payroll.acknowledge(&event).await.unwrap();
}

async fn expect_slip(payroll: &Payroll, number: i64) -> Event<Reply> {
    let event = payroll.next_event().await.unwrap();
    assert_eq!(event.message, Reply::Slip { number });
    event
}

#[tokio::test]
async fn work_and_letters_go_on_after_each_close() {
    let (mut payroll, directory) = begin("mail_close", 40).await;
    for number in 1..=40 {
        finish_slip(&payroll, number).await;
        if number % 7 == 0 {
            payroll.close().await.unwrap();
            payroll = open(&directory).await;
        }
    }
    assert_eq!(paid(&payroll).await, 40);
}

#[tokio::test]
async fn a_letter_comes_again_unless_it_is_acknowledged() {
    let (payroll, directory) = begin("mail_again", 5).await;
    let kept = expect_slip(&payroll, 1).await;
    let worker = payroll.clone();
    let task = tokio::spawn(async move {
        expect_slip(&worker, 2).await;
        panic!("the bank is closed");
    });
    assert!(task.await.is_err());
    let finished = expect_slip(&payroll, 3).await;
    for _ in 0..2 {
        payroll.acknowledge(&finished).await.unwrap();
    }
    expect_slip(&payroll.clone(), 4).await;
    let busy = payroll.clone();
    expect_slip(&busy, 5).await;
    payroll.close().await.unwrap();

    let payroll = open(&directory).await;
    assert_eq!(expect_slip(&payroll, 1).await, kept);
    expect_slip(&payroll, 2).await;
    expect_slip(&payroll, 4).await;
    expect_slip(&payroll, 5).await;
}

#[tokio::test]
async fn a_full_mailbox_holds_back_calls_timers_and_work() {
    let (payroll, _) = begin("mail_full", 6).await;
    let taken = [
        expect_slip(&payroll, 1).await,
        expect_slip(&payroll, 2).await,
    ];
    payroll.send("ann", &Request::TipLater).await.unwrap();
    let rejection = payroll.try_call(&Request::Tip).await.unwrap().unwrap_err();
    assert_eq!(
        rejection.cause,
        Cause::Full {
            receiver: "bank".into()
        }
    );
    assert_eq!(paid(&payroll).await, 5);
    // A reply is no letter.
    assert!(payroll.send("bank", &Request::Ask).await.unwrap().is_some());

    for event in &taken {
        payroll.acknowledge(event).await.unwrap();
    }
    let mut rest = Vec::new();
    for _ in 0..5 {
        rest.push(payroll.next_event().await.unwrap().message);
    }
    for number in [3, 4, 5, 6, -1] {
        assert!(rest.contains(&Reply::Slip { number }), "{rest:?}");
    }
}

#[tokio::test]
async fn letters_keep_their_place_among_other_events() {
    let payroll = open(&new_directory("mail_order")).await;
    payroll.send("ann", &Request::Tip).await.unwrap();
    for expected in [("audit", false), ("bank", true), ("audit", false)] {
        let event = payroll.next_event().await.unwrap();
        assert_eq!((&*event.to, event.id.is_some()), expected);
    }
}

#[tokio::test]
async fn another_version_converts_the_waiting_messages_or_changes_nothing() {
    let (payroll, directory) = begin("mail_versions", 12).await;
    drop(payroll);
    let without_work = PAYROLL.replace("PayNext", "PayOne");
    let other_letters = PAYROLL
        .replace("Slip { number", "Slip { bank: 1, number")
        .replacen("bank: 1", "bank: int", 1);
    let no_mailbox = PAYROLL.replace("reliable mailbox", "//");
    for (source, name) in [
        (&no_mailbox, "`bank`"),
        (&without_work, "`PayNext`"),
        (&other_letters, "`Slip`"),
    ] {
        let refused = Payroll::open(program(source), &directory).await.err();
        assert!(
            matches!(&refused, Some(Error::Start(why)) if why.contains(name)),
            "{refused:?}"
        );
    }

    let wider = PAYROLL
        .replace("last: int", "bonus: int = 0, last: int")
        .replace("number: int", "urgent: bool = false, number: int");
    let payroll = Payroll::open(program(&wider), &directory).await.unwrap();
    for number in 1..=6 {
        finish_slip(&payroll, number).await;
    }
    drop(payroll);

    let forced = program(&without_work).force_rollback();
    let payroll = Payroll::open(forced, &directory).await.unwrap();
    for number in 7..=11 {
        finish_slip(&payroll, number).await;
    }
    assert_eq!(paid(&payroll).await, 11);
}
