//! The directories of embedding applications open, and the released way to rescue one also keeps its messages.

use crate::common::{assert_has, content, copy_folder, file, folder, pasc, root, text};
use pasc_embed::{Durable, Program};
use std::path::Path;

const PAYROLL: &str = "runtime/embed/tests/embed/payroll.pasc";
const RESCUE: &str = r#"name = "rescue"
nodes.directory = "rescue"
[[process]]
name = "pasc-embed"
node = "n1"
program = "payroll.pasc"
"#;

#[derive(serde::Serialize, serde::Deserialize)]
struct PayAll {
    count: i64,
}

#[derive(serde::Deserialize, PartialEq, Debug)]
enum Reply {
    Status { paid: i64 },
    Slip { number: i64 },
}

async fn open(program: Program, directory: &Path) -> Durable<PayAll, Reply> {
    Durable::open(program, directory).await.unwrap()
}

#[tokio::test]
async fn a_released_directory_opens_and_keeps_new_work_through_a_rescue() {
    // The first two of these releases have not stored the slip that was not acknowledged.
    for (release, first_slip) in [
        ("7fa589d", 4),
        ("836a23e", 4),
        ("736e08d", 3),
        ("cbc99bf", 3),
        ("6ff2be6", 3),
    ] {
        let released = root().join("tests/released").join(release);
        let folder = folder(&format!("embedded_{release}"));
        let data = folder.join("data");
        copy_folder(&released.join("embedded"), &data);
        let built = std::fs::read(released.join("payroll.pascb")).unwrap();
        let payroll = open(Program::from_bytes(built), &data).await;
        assert_eq!(
            payroll.call(&PayAll { count: 17 }).await,
            Ok(Reply::Status { paid: 3 })
        );
        payroll.close().await.unwrap();

        let dumped = pasc(&["dump", &text(&data), &text(&folder.join("dump.jsonl"))]);
        assert_eq!(dumped.code, 0, "{}", dumped.err);
        assert_has(&dumped.err, "which a dump leaves out");
        let source = file(&folder, "payroll.pasc", content(PAYROLL));
        let cluster = file(&folder, "cluster.toml", RESCUE);
        let rescued = pasc(&["restore", &cluster, &text(&data), "--salvage"]);
        assert_eq!(rescued.code, 0, "{}", rescued.err);
        assert!(folder.join("rescue/n1/snapshot-pasc-embed-mail").exists());

        let payroll = open(
            Program::from_file(source).unwrap(),
            &folder.join("rescue/n1"),
        )
        .await;
        for number in first_slip..=20 {
            let event = payroll.next_event().await.unwrap();
            assert_eq!(event.message, Reply::Slip { number });
            payroll.acknowledge(&event).await.unwrap();
        }
    }
}
