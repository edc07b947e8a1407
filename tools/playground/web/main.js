// Connects the controls. Every change compiles the program and runs the trace again.

import { byId } from "./dom.js";
import { Editor } from "./editor.js";
import { ask, cancel } from "./machine.js";
import { clearOutcome, showOutcome } from "./outcome.js";
import { showState } from "./state.js";

const TYPING_PAUSE_MS = 400;

const examples = await (await fetch("examples.json")).json();
const files = { ...examples.files };
const editor = new Editor(byId("editor"), edit);
let diagnostics = [];
/** The hardened run without a flip. */
let reference = null;
let flip = null;
let typing = null;

const mainPath = () => `${byId("example").value}/${byId("example").value}.pasc`;
const tracePath = () => `${byId("example").value}/trace.jsonl`;
const sources = () => ({ main: mainPath(), files });

function setStatus(text, isBusy = false) {
  byId("status").textContent = text;
  byId("stop").disabled = !isBusy;
  document.body.ariaBusy = isBusy;
}

function stop() {
  clearTimeout(typing);
  cancel();
  setStatus("Stopped.");
}

function edit(path, text) {
  files[path] = text;
  stop();
  [diagnostics, reference] = [[], null];
  setStatus("Compiling…", true);
  typing = setTimeout(compileAndRun, TYPING_PAUSE_MS);
}

function openFile(path) {
  editor.open(path, files[path]);
  editor.mark(diagnostics);
}

function openExample() {
  openFile(mainPath());
  listFiles([]);
  compileAndRun();
}

function listFiles(modules) {
  const paths = [...new Set([mainPath(), tracePath(), ...modules, editor.path])];
  byId("file").replaceChildren(...paths.map((path) => new Option(path, path, false, path === editor.path)));
}

function run(mode) {
  const after = Math.min(Math.max(Math.trunc(byId("after").value), 0), 2 ** 31);
  return ask({ sources: sources(), run: { trace: files[tracePath()], mode, after, flip } });
}

function clearOutcomes() {
  for (const id of ["plain", "hardened"]) clearOutcome(byId(id));
}

async function compileAndRun() {
  stop();
  flip = reference = null;
  byId("state").replaceChildren();
  clearOutcomes();
  setStatus("Compiling…", true);
  const build = await ask({ sources: sources() });
  diagnostics = build.diagnostics ?? [];
  editor.mark(diagnostics);
  listFiles(build.modules ?? []);
  byId("problems").textContent = build.error ?? diagnostics.map(({ rendered }) => rendered).join("\n");
  byId("bytecode").textContent = build.bytecode;
  if (!build.bytecode) return setStatus("The program does not compile.");

  setStatus("Running…", true);
  const result = await run("repair");
  if (result.error) {
    byId("problems").prepend(`${result.error}\n`);
    return setStatus("The run failed.");
  }
  reference = result;
  byId("after").max = reference.inputs;
  showState(byId("state"), reference.state, compare);
  await compare(null);
}

async function compare(newFlip) {
  if (!reference) return;
  flip = newFlip;
  clearOutcomes();
  setStatus("Running…", true);
  const hardened = flip ? await run(byId("repairs").checked ? "repair" : "trap") : reference;
  showOutcome(byId("hardened"), hardened, reference, flip !== null);
  showOutcome(byId("plain"), await run("plain"), reference, flip !== null);
  setStatus("");
}

byId("example").append(...examples.names.map((name) => new Option(name, name, false, name === "counter")));
byId("example").onchange = openExample;
byId("file").onchange = ({ target }) => openFile(target.value);
byId("revert").onclick = () => editor.replace(examples.files[editor.path]);
byId("run").onclick = byId("after").oninput = compileAndRun;
byId("stop").onclick = stop;
byId("repairs").onchange = () => compare(flip);
// Edits exist only in this page, so the browser should ask before it discards them.
onbeforeunload = (event) => {
  if (Object.keys(files).some((path) => files[path] !== examples.files[path])) event.preventDefault();
};
openExample();
