// Checks the TextMate grammar with the tokenizer that VS Code uses. `.ci/editors` runs this.

const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const { test } = require("node:test");
const oniguruma = require("vscode-oniguruma");
const textmate = require("vscode-textmate");

const root = path.join(__dirname, "../..");

async function loadGrammar() {
  await oniguruma.loadWASM(fs.readFileSync(require.resolve("vscode-oniguruma/release/onig.wasm")));
  const file = path.join(root, "editors/vscode/pasc.tmLanguage.json");
  const registry = new textmate.Registry({
    onigLib: oniguruma,
    loadGrammar: async () => textmate.parseRawGrammar(fs.readFileSync(file, "utf8"), file),
  });
  return registry.loadGrammar("source.pasc");
}

const loaded = loadGrammar();

// The tokens of a text, each with its line and innermost scope.
async function tokenize(source) {
  const grammar = await loaded;
  let state = textmate.INITIAL;
  return source.split("\n").flatMap((line) => {
    const result = grammar.tokenizeLine(line, state);
    state = result.ruleStack;
    return result.tokens.map((token) => ({
      line,
      text: line.slice(token.startIndex, token.endIndex),
      scope: token.scopes.at(-1),
    }));
  });
}

// Some code, the start of a scope, and exactly the tokens that have it.
const cases = [
  ["1.5e-3 + 2.0 + 1e9 + 1_0.2_5E+7 + 3", "constant.numeric.float", "1.5e-3 2.0 1e9 1_0.2_5E+7"],
  ["t.0.1 + xs[1..2] + 0xfe-1 + 5.abs()", "constant.numeric.float", ""],
  ["xs[1..2] + 0xfe + 1_000", "constant.numeric.integer", "1 2 0xfe 1_000"],
  ["50us + 20ms + 2_016h", "constant.numeric.duration", "50us 20ms 2_016h"],
  [String.raw`[b'G', b'\'', b'"', b'\x00', b]`, "constant.character", String.raw`b'G' b'\'' b'"' b'\x00'`],
  [String.raw`"a\n{{ \q" + b"\x7f"`, "constant.character.escape", String.raw`\n {{ \x7f`],
  [String.raw`"a\q"`, "invalid", String.raw`\q`],
  ['"{x} of {f(y)}" + b"{z}"', "variable", "x y"],
  ['let a = "open\nlet b = "{c\nlet d = 1', "storage", "let let let"],
  ['"a // b" //! c', "comment", "//! c"],
  ["/// a\n//// b", "comment.line.documentation", "/// a"],
  ["fn f(g: fn(int)) {}\nproc p() { x.len() }", "entity.name.function", "f p len"],
  ["state { m: ordered_map<text, list<float>> }", "support.type", "ordered_map text list float"],
  ["record R big_endian { a: i32 bytes }", "storage", "record big_endian"],
  ["let n = bytes.len() + map.get(text: 1)", "support.type", ""],
  ["volatile timer t\nstate {\n    volatile x: int\n}\ndrop y", "storage", "volatile timer state volatile drop"],
  ["on timer t { set t in 1s; cancel a.t }", "keyword", "on timer set in cancel"],
  ["on A(m) when m.state { attempt { fail } }", "keyword", "on when attempt fail"],
  ["    state = start + to\n    message.from = set\n    fail = timer", "storage", ""],
  ["    state = start + to\n    message.from = set\n    fail = timer", "keyword", "= + = ="],
  ['test "a" with n = 1 {\n    start\n    send A { to: 1 } from "b"\n    expect nothing\n}\nfn f() { start }', "keyword.other",
    "with start from expect nothing"],
  ["setup a(setup: int) {\n    let b = expect B\n    expect error R18\n    debug(error)\n}", "keyword", "= expect expect error debug"],
  ['test "a" {\n    skip all\n    skip A\n    skip until A\n    skip = all\n}', "keyword.other", "skip all skip skip until"],
  ["xs.sorted(by (a, (b, _)) => b) + by(a, b)", "keyword.control", "by"],
  ["match n { 0 => reply [a for b in c for a in b] }", "keyword.control", "match reply for for"],
  ["setup a(setup: int) {\n}", "storage", "setup"],
  ["type Id = int\n    type = 1", "storage", "type"],
  ["1h30m + 1.5s + 1.5", "constant.numeric.duration", "1h30m 1.5s"],
  ["0b101 + 0o17", "constant.numeric.integer", "0b101 0o17"],
  ["xs[1..=2]", "keyword.operator", "..="],
  ['"{a:*>+8,.2} {b:04x} {P { x: y }:?}"', "constant.other.format", ":*>+8,.2 :04x :?"],
  ['"{prices["a b"]} c" + d', "variable", "prices d"],
  ["set t at now; set at(at) at at + 1s", "keyword.control", "set at set at"],
  ["let at = f(at) + at\nif at in 1..=2 { return at - 1 }", "keyword.control", "if return"],
  ['"{if n == 1 {"a b"} else { "c" }} d" + e', "variable", "n e"],
  ["record R big_endian { a: f32 }", "support.type", "f32"],
];

for (const [source, scope, expected] of cases) {
  test(`${scope} in ${JSON.stringify(source)}`, async () => {
    const found = (await tokenize(source)).filter((token) => token.scope.startsWith(scope));
    assert.equal(found.map((token) => token.text).join(" "), expected);
  });
}

test("every declaration of the examples and the standard library starts with a keyword", async () => {
  const below = (folder) =>
    fs.readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
      const file = path.join(folder, entry.name);
      return entry.isDirectory() ? below(file) : entry.isFile() ? [file] : [];
    });
  const files = ["examples", "servers", "stdlib"].flatMap((folder) => below(path.join(root, folder)));
  const programs = files.filter((file) => file.endsWith(".pasc"));
  assert(programs.length > 20);
  for (const file of programs) {
    for (const { line, text, scope } of await tokenize(fs.readFileSync(file, "utf8"))) {
      assert(!scope.startsWith("invalid"), `${file}: ${line}`);
      if (/^[a-z]+$/.test(text) && line.startsWith(`${text} `)) {
        assert.match(scope, /^(keyword|storage)/, `${file}: ${line}`);
      }
    }
  }
});
