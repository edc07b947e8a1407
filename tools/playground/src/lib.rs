//! The compiler and the machine as a WebAssembly module, for the page in `web/`.
//!
//! Requests and answers are JSON. Each request brings everything that it needs, so the page can replace the module at any
//! time, for example to stop a long run.
//!
//! This crate is internal to pasc, and has no stable API.

mod compile;
#[cfg(target_family = "wasm")]
mod exports;
mod inputs;
mod run;
mod sample;
mod state;
mod testing;

use compile::{Build, Sources};
use serde::Deserialize;
use serde_json::{Value as Json, json};

#[derive(Deserialize)]
struct Request {
    sources: Sources,
    /// Without this, the answer describes the build.
    run: Option<run::Settings>,
}

/// Answers requests, and compiles only if the sources have changed.
#[derive(Default)]
pub struct Playground {
    latest: Option<(Sources, Build)>,
}

impl Playground {
    /// The answer to a request, or an object with the key `error`.
    pub fn answer(&mut self, request: &[u8]) -> Json {
        let answer = self.try_answer(request);
        answer.unwrap_or_else(|error| json!({ "error": error }))
    }

    fn try_answer(&mut self, request: &[u8]) -> Result<Json, String> {
        let Request { sources, run } =
            serde_json::from_slice(request).map_err(|error| error.to_string())?;
        self.latest.take_if(|(known, _)| *known != sources);
        let (sources, build) = self.latest.get_or_insert_with(|| {
            let build = sources.compile();
            (sources, build)
        });
        let Some(settings) = run else {
            return Ok(json!(build));
        };
        let program = build.program.as_ref().ok_or("the program has errors")?;
        Ok(json!(settings.run(program, sources.address())?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SUM: &str =
        "message N { n: int }\nstate { sum: int = 0 }\non N(m) { sum += m.n\nreply N { n: sum } }";
    const LINE: &str = "{\"from\": \"a\", \"type\": \"N\", \"body\": {\"n\": 1}}\n";

    fn ask(source: &str, run: Json) -> Json {
        let sources = json!({ "main": "a/sum.pasc", "files": { "a/sum.pasc": source } });
        let request = json!({ "sources": sources, "run": run });
        Playground::default().answer(request.to_string().as_bytes())
    }

    #[test]
    fn a_flip_changes_only_the_answer_of_the_plain_run() {
        let run = |mode: &str, flip: &Json| {
            let settings =
                json!({ "trace": LINE.repeat(2), "mode": mode, "after": 1, "flip": flip });
            ask(SUM, settings)
        };
        let reference = run("repair", &Json::Null);
        let word = &reference["state"][0]["words"][0]["address"];
        let flip = json!({ "copy": 1, "word": word, "bit": 4 });
        let [plain, repair, trap] = ["plain", "repair", "trap"].map(|mode| run(mode, &flip));
        assert!(plain["lines"][1]["text"].to_string().contains("18"));
        assert_eq!(repair["lines"][1]["kind"], "repair");
        assert_eq!(repair["lines"][2], reference["lines"][1]);
        assert_eq!(trap["lines"][1]["kind"], "trap");
        assert_eq!(trap["lines"][2], Json::Null);
    }

    #[test]
    fn diagnostics_count_positions_as_javascript_does() {
        let build = ask("// 😀\nconst a: int = b", Json::Null);
        assert_eq!(build["diagnostics"][0]["from"], 21, "{build}");
    }
}
