//! The members of a service defer work by its fuel, so every lane of every dispatcher must use the same, also in a handler that fails.

use super::bench::{compile, message};
use pasc_vm::Value;
use pasc_vm::process::{Hardened, Input, Mode, Options, Plain, Portable, Process};

const ENDINGS: [&str; 12] = [
    "reply Go { n: total }",
    "total /= m.n - 9",
    "total += 9_223_372_036_854_775_807",
    "names[m.n + 1] += \"x\"",
    "total = [1, 2][m.n]",
    "assert total < 0",
    "assert total < 0, \"{names[1]} is wrong\"",
    "names[0] = \"é\"[..m.n - 8]",
    "total = deep(m.n)",
    "for _ in 0..m.n * 10_000 { reply Go { n: 0 } }",
    "for key in 0..m.n * 1000 { names[key] = \"x\".repeat(1000) }",
    "total = \"x\".repeat(m.n * 100_000).len()",
];

fn fuel_left<M: Mode>(ending: &str) -> [u64; 2] {
    let source = format!(
        "message Go {{ n: int }}\nstate {{ total: int = 0, names: map<int, text> }}
        fn deep(n: int) -> int {{ if n < 0 {{ 0 }} else {{ deep(n + 1) * n }} }}
        on Go(m) when m.n > 0 {{
            for key in 0..m.n {{ names[key] = \"name {{key}}\"; total += key + deep(-1) }}
            {ending}
        }}"
    );
    let (program, mut options) = (compile("fuel.pasc", &source), Options::reproducible("self"));
    (options.limits.state_words, options.limits.temporary_words) = (20_000, 100_000);
    let mut process = Process::<M>::start(&program, &options).unwrap();
    let frame = message(&program, "Go", vec![Value::Int(9)]);
    assert_eq!(
        process.handle(&Input::new(1, 1, &frame)).is_ok(),
        ending == ENDINGS[0],
        "{ending}"
    );
    [0, 1].map(|side| process.fuel_left(side))
}

#[test]
fn every_lane_uses_the_same_fuel() {
    for ending in ENDINGS {
        let [expected, _] = fuel_left::<Plain>(ending);
        assert_eq!(
            [
                fuel_left::<Hardened>(ending),
                fuel_left::<Portable<Plain>>(ending),
                fuel_left::<Portable<Hardened>>(ending)
            ],
            [[expected; 2]; 3],
            "{ending}"
        );
    }
}
