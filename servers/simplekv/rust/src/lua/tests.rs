//! What makes scripts safe to run in two lanes. `servers/simplekv/tests/scripts.py` compares their replies with Redis's.

use super::*;

const STEPS: u64 = 10_000_000;

fn request(source: &str, steps: u64) -> Vec<u8> {
    let size = source.len();
    format!("S:{steps}\r\n${size}\r\n{source}\r\n$1\r\nx\r\n:2\r\n:7\r\n*0\r\n*0\r\n").into_bytes()
}

/// Runs a script, and answers its nth command with n. Returns the final result, including its tag, and the remaining fuel.
fn run_with(scripts: &mut Scripts, source: &str, steps: u64) -> (String, u64) {
    drive(scripts, request(source, steps))
}

fn drive(scripts: &mut Scripts, mut input: Vec<u8>) -> (String, u64) {
    let (mut fuel, mut commands) = (1 << 40, 0);
    scripts.reset();
    loop {
        let result = scripts.call(&input, &mut fuel).expect("a result");
        if result[0] != b'C' {
            let text = String::from_utf8_lossy(&result[9..]);
            return (
                format!("{}{}", char::from(result[0]), text.trim_end()),
                fuel,
            );
        }
        commands += 1;
        input = format!("R:{commands}\r\n").into_bytes();
    }
}

fn run(source: &str) -> String {
    run_with(&mut Scripts::default(), source, STEPS).0
}

#[test]
fn commands_run_where_lua_cannot_yield() {
    for source in [
        "return select(2, pcall(redis.call, 'x'))",
        "return setmetatable({}, {__index = function() return redis.call('x') end}).a",
        "return tonumber((string.gsub('a', '.', function() return redis.call('x') end)))",
        "local n table.sort({1, 2}, function() n = n or redis.call('x') end) return n",
        "for n in function() return redis.call('x') end do return n end",
        "return coroutine.wrap(function() return redis.call('x') end)()",
    ] {
        assert_eq!(run(source), "D:1", "{source}");
    }
}

#[test]
fn results_and_fuel_do_not_depend_on_the_instance_or_its_past() {
    let (mut used, mut earlier) = (Scripts::default(), "return 1");
    for source in [
        "local t, s = {}, '' for i = 1, 500 do t[{}] = i t[function() end] = -i end t[pairs], t[cjson.null] = 0, 0
         for k, v in pairs(t) do s = s .. tostring(k) .. v end return s",
        "local t = setmetatable({}, {__mode = 'v'}) for i = 1, 50000 do t[i] = {} end return {#t, gcinfo()}",
        "rawset(_G, 'x', (rawget(_G, 'x') or 0) + 1) string.y = (string.y or 0) + 1 return {x, string.y}",
        "local depth = cjson.encode_max_depth() cjson.encode_max_depth(3) return {depth, math.random(1e9)}",
        "collectgarbage('stop') local t = {} while true do t = {t} end",
        "return tostring(coroutine.create(function() end)) .. tostring(redis.call)",
        "while true do redis.call('x') end",
        "return +",
    ] {
        for steps in [10, 1000, 1_000_000] {
            run_with(&mut used, earlier, 100_000);
            let fresh = run_with(&mut Scripts::default(), source, steps);
            for _ in 0..2 {
                assert_eq!(run_with(&mut used, source, steps), fresh, "{source}");
                run_with(&mut used, source, 100_000);
            }
        }
        earlier = source;
    }
}

#[test]
fn every_kind_of_work_reaches_a_limit() {
    let long = "local s = string.rep(string.rep('1', 1000), 2000) local t = s .. 'x'";
    let endless = |work| format!("{long} while true do {work} end");
    let sources = [
        "",
        "pcall(function() while true do end end)",
        "coroutine.resume(coroutine.create(function() while true do end end))",
        "s:find('.-.-.-.-x')",
        "s:find('x', 1, true)",
        "local _ = s < t",
        "local _ = s .. 'x'",
        "tonumber(t)",
        "string.rep('', 2^31 - 1)",
        "table.insert({}, -2^31, 1)",
        "collectgarbage()",
        "loadstring(s)",
        "redis.sha1hex(s)",
        "cjson.encode(s)",
        "pcall(cjson.decode, t)",
    ];
    for source in sources.map(endless) {
        assert!(
            run(&source).starts_with("F-ERR The script took too long"),
            "{source}"
        );
    }
    let unlimited = |source| run_with(&mut Scripts::default(), source, 1 << 30).0;
    let memory = unlimited("local s = 'x' while true do pcall(function() s = s .. s end) end");
    assert!(memory.contains("too much memory"), "{memory}");
    let stack = unlimited("return string.find(('a'):rep(1e6), ('a?'):rep(1e6))");
    assert!(stack.contains("nested too deeply"), "{stack}");
    assert!(run("local t = {} t[1], t[2] = t, t return t").starts_with('F'));
}

#[test]
fn deep_nesting_is_an_error() {
    for (source, error) in [
        (
            "local function f() return 1 + f() end return f()",
            "stack overflow",
        ),
        (
            "local function f() return ('x'):gsub('.', f) end return f()",
            "stack overflow",
        ),
        (
            "return assert(loadstring(('('):rep(1e5)))",
            "too many syntax levels",
        ),
        (
            "cjson.decode_max_depth(1e9) return cjson.decode(('['):rep(1e6))",
            "too many nested",
        ),
        (
            "return cmsgpack.unpack(('\\145'):rep(1e6))",
            "stack overflow",
        ),
        ("return unpack({}, -2^31, 2^31 - 1)", "too many results"),
    ] {
        let reply = run(source);
        assert!(
            reply.starts_with("D-ERR") && reply.contains(error),
            "{source}: {reply}"
        );
    }
}

#[test]
fn nothing_outside_can_be_reached() {
    for name in "io os debug package require module dofile loadfile print newproxy".split(' ') {
        let reply = run(&format!("return getfenv(pcall).{name}"));
        assert!(
            reply.contains("nonexistent global variable"),
            "{name}: {reply}"
        );
    }
    for source in [
        "return {loadstring(string.dump(function() end)) == nil}",
        "local code = string.dump(function() end)
         return {load(function() local piece = code code = nil return piece end) == nil}",
    ] {
        assert_eq!(run(source), "D*1\r\n:1");
    }
    assert!(run("\x1bLua").contains("bytecode cannot be loaded"));
}

#[test]
fn an_abandoned_script_cannot_be_resumed_in_the_next_message() {
    let (mut scripts, mut fuel) = (Scripts::default(), 1 << 40);
    let paused = scripts.call(&request("redis.call('x')", STEPS), &mut fuel);
    assert_eq!(paused.map(|result| result[0]), Ok(b'C'));
    scripts.reset();
    assert_eq!(scripts.call(b"R:1\r\n", &mut fuel), Err(Error::BadArgument));
    let elsewhere =
        std::thread::spawn(move || run_with(&mut scripts, "return redis.call('x')", STEPS).0);
    assert_eq!(elsewhere.join().expect("no panic"), "D:1");
}

/// Allows a million steps, and 15 million with overtime. Returns the tag of the result, and the steps.
fn run_long(source: &str) -> (char, u64) {
    let (mut scripts, input) = (
        Scripts::default(),
        [b"L:15000000\r\n", &request(source, 1_000_000)[1..]].concat(),
    );
    let [first, cached] = [(); 2].map(|()| drive(&mut scripts, input.clone()));
    assert_eq!(first, cached, "{source}");
    (char::from(first.0.as_bytes()[0]), (1 << 40) - first.1)
}

#[test]
fn a_for_loop_that_will_end_in_time_may_finish() {
    for source in [
        "local n = 0 for i = 1, 500000 do n = n + i end assert(n == 125000250000)",
        "for i = 1, 500000 do end for i = 1, 500000 do end",
        "for i = 900000, 1, -1 do end",
        "local t = {} for i = 1, 2000 do t[i] = i end for _ in ipairs(t) do local n = 0 while n < 300 do n = n + 1 end end",
        "for i = 1, 3 do for j = 1, 400000 do end end",
        "for i = 1, 20000 do assert(redis.call('x') == i) end",
        "local function f(i) return {tostring(i)} end local function g() return f(1) end pcall(function() for i = 1, 20000 do g() end end)",
    ] {
        let (tag, steps) = run_long(source);
        assert!(tag == 'D' && steps > 2_000_000, "{source}: {tag} {steps}");
    }
}

#[test]
fn other_loops_get_next_to_no_overtime() {
    for source in [
        "while true do end",
        "local i = 0 while true do i = i + 1 redis.call('x') end",
        "for i = 1, 1e9 do end",
        "for i = 1, math.huge do end",
        "for i = 2, 1, 0 do end",
        "for _ in ipairs({1, 2}) do while true do end end",
        "for _ in function(_, i) return i + 1 end, {}, 0 do end",
        "for i = 1, 2 do while true do end end",
        "while true do for i = 1, 1000 do end end",
        "for i = 1, 9 do coroutine.wrap(function() while true do end end)() end",
        "for i = 1, 9 do string.find(('a'):rep(5000), '.-.-.-b') end",
    ] {
        let (tag, steps) = run_long(source);
        assert!(tag == 'F' && steps < 1_500_000, "{source}: {tag} {steps}");
    }
}
