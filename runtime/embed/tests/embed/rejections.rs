//! An application can tell why a request was rejected, and why a source file does not load.

use crate::{new_directory, program};
use pasc_embed::{Cause, Durable, Error, Process, Program};

const SHARES: &str = r#"message Split { ways: int }
on Split(m) when m.ways >= 0 {
    assert m.ways < 10, "at most {9} ways"
    reply Split { ways: 100 / m.ways }
}"#;

#[derive(serde::Serialize, serde::Deserialize, PartialEq, Debug)]
struct Split {
    ways: i64,
}

#[tokio::test]
async fn both_handles_tell_a_guard_an_assert_and_a_bug_apart() {
    let mut process = Process::<Split, Split>::start(program(SHARES)).unwrap();
    let durable = Durable::<Split, Split>::create(program(SHARES), new_directory("rejections"))
        .await
        .unwrap();
    for (ways, cause) in [
        (-1, Cause::Guard),
        (
            10,
            Cause::Assert {
                message: "at most 9 ways".into(),
            },
        ),
        (0, Cause::Bug { code: "R02".into() }),
    ] {
        let request = Split { ways };
        let rejection = process.try_call(&request).unwrap().unwrap_err();
        assert_eq!(rejection.cause, cause);
        assert_eq!(durable.try_call(&request).await, Ok(Err(rejection.clone())));
        assert_eq!(
            durable.call(&request).await,
            Err(Error::Rejected(rejection.text))
        );
    }
    assert_eq!(
        durable.try_call(&Split { ways: 4 }).await,
        Ok(Ok(Split { ways: 25 }))
    );
}

#[test]
fn a_file_loads_with_its_modules_as_editors_save_them() {
    let folder = new_directory("source");
    std::fs::create_dir_all(&folder).unwrap();
    let main = folder.join("main.pasc");
    let error = || {
        Program::from_file(&main)
            .err()
            .map(|error| error.to_string())
    };
    assert!(error().unwrap().contains("cannot read"));
    std::fs::write(&main, "\u{feff}use \"rules.pasc\"\r\n").unwrap();
    std::fs::write(folder.join("rules.pasc"), SHARES.replace("100", "cake")).unwrap();
    assert!(error().unwrap().contains("rules.pasc:4:"), "{:?}", error());
    std::fs::write(folder.join("rules.pasc"), SHARES).unwrap();
    assert_eq!(error(), None);
}
