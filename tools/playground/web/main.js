// Connects the controls. Every change compiles the program and runs its inputs again.

import { byId, element } from "./dom.js";
import { Editor } from "./editor.js";
import { showConclusion, showMenu, showTask } from "./guide.js";
import { judge } from "./judge.js";
import { ask, cancel } from "./machine.js";
import { course, files, findProject, originals, shareProject } from "./projects.js";
import { clearResults, showResults } from "./results.js";
import { showState } from "./state.js";
import { showTests } from "./tests.js";

const TYPING_PAUSE_MS = 400;

const programEditor = new Editor(byId("program-editor"), "Program", edit);
const inputEditor = new Editor(byId("input-editor"), "Inputs", edit);
let project = null;
let build = {};
/** The hardened run without a flip. */
let reference = null;
let flip = null;
let typing = null;

const sources = () => ({ main: project.mainPath, files });
const after = () => Math.min(Math.max(Math.trunc(byId("after").value), 0), 2 ** 31);
/** Every line of a trace starts with a brace. */
const isCsv = () => /^\s*[^\s{]/.test(files[project.tracePath]);
const showNotice = (...parts) => byId("notice").replaceChildren(...parts);
const showError = (text) => showNotice(element("p", { class: "wrong" }, text));

function run(mode) {
  const message = (isCsv() && byId("message").value) || null;
  return ask({ sources: sources(), run: { trace: files[project.tracePath], message, mode, after: after(), flip } });
}

function setStatus(text, isBusy = false) {
  byId("status").textContent = text;
  byId("stop").disabled = !isBusy;
  byId("generate").disabled = !build.sample;
  byId("share").disabled = !build.modules;
  byId("state").inert = !reference;
  document.body.ariaBusy = isBusy;
}

/** Abandons the current run. What it has shown stays until the next one replaces it, so that the page does not jump. */
function invalidate() {
  clearTimeout(typing);
  cancel();
  flip = reference = null;
}

function stop(reason) {
  invalidate();
  byId("state").replaceChildren();
  clearResults(reason);
  showConclusion(project, null);
  setStatus("");
}

function edit(path, text) {
  files[path] = text;
  showNotice();
  build = {};
  invalidate();
  setStatus("Compiling…", true);
  typing = setTimeout(compileAndRun, TYPING_PAUSE_MS);
}

function openFile(path) {
  programEditor.open(path, files[path]);
  programEditor.mark(build.diagnostics ?? []);
}

async function openProject() {
  const { hash } = location;
  document.body.ariaBusy = true;
  const found = await findProject(hash.slice(1));
  if (hash !== location.hash) return;
  if (found.error) {
    showError(found.error);
    project ??= course[0];
  } else {
    showNotice();
    project = found;
  }
  build = {};
  stop("Running…");
  showTask(project);
  openFile(project.mainPath);
  inputEditor.open(project.tracePath, files[project.tracePath]);
  showBuild();
  setControls(project);
  scrollTo(0, 0);
  compileAndRun();
}

function setControls({ after, repairs }) {
  byId("after").value = after;
  byId("repairs").checked = repairs;
}

function showBuild() {
  const { diagnostics = [], modules = [], messages = [], tests = [], bytecode = "", error } = build;
  const paths = [...new Set([project.mainPath, ...modules, programEditor.path])];
  byId("file").replaceChildren(...paths.map((path) => new Option(path, path, false, path === programEditor.path)));
  byId("file").hidden = paths.length === 1;
  programEditor.mark(diagnostics);
  byId("problems").textContent = error ?? diagnostics.map(({ rendered }) => rendered).join("\n");
  byId("bytecode").textContent = bytecode;
  showTests(tests);
  byId("message").replaceChildren(...messages.map((name) => new Option(name, name, false, name === project.message)));
  byId("csv").hidden = !isCsv() || !messages.length;
  inputEditor.mark([]);
  byId("input-notes").replaceChildren();
  byId("input-problem").replaceChildren();
}

function inputAdvice() {
  if (!build.sample) return "This program handles no messages. Add a handler, or delete that line.";
  if (isCsv()) return "CSV needs a header that names the fields of the message under “Read rows as”. Options that start with -- need “pasc run”.";
  return "Edit that line, or click “Generate inputs” to replace all lines with messages that this program handles.";
}

function showFailure(error) {
  const [, line, reason] = error.match(/^inputs(?::(\d+))?: (.*)/s) ?? [];
  if (!reason) return stop(error);
  if (line) inputEditor.markLine(Number(line), reason);
  const problem = line ? `Line ${line}: ${reason}` : reason;
  byId("input-problem").replaceChildren(element("p", { class: "wrong" }, problem), element("p", {}, inputAdvice()));
  stop("Nothing ran, because the inputs do not fit the program.");
}

async function compileAndRun() {
  invalidate();
  setStatus("Compiling…", true);
  build = await ask({ sources: sources() });
  showBuild();
  if (!build.bytecode) return stop(build.error ?? "Nothing ran, because the program does not compile.");

  setStatus("Running…", true);
  const result = await run("repair");
  if (result.error) return showFailure(result.error);
  reference = result;
  byId("input-notes").textContent = reference.notes.join("\n");
  byId("after").max = reference.inputs;
  showState(byId("state"), reference.state, project.solution?.flip, compare);
  await compare(null);
}

async function compare(newFlip) {
  if (!reference) return;
  flip = newFlip;
  setStatus("Running…", true);
  const hardened = flip ? await run(byId("repairs").checked ? "repair" : "trap") : reference;
  const plain = await run("plain");
  const runs = { plain: judge(plain, reference, flip !== null), hardened: judge(hardened, reference, flip !== null) };
  showResults(runs, reference.trace, flip, after());
  showConclusion(project, runs);
  setStatus("");
}

/** Restores the open file, the inputs and the controls, except for `changes`. The editors can undo this. */
function reset(changes = {}) {
  programEditor.replace(changes.program ?? originals[programEditor.path]);
  inputEditor.replace(changes.trace ?? originals[project.tracePath]);
  setControls({ ...project, ...changes });
  return compileAndRun();
}

async function solve() {
  openFile(project.mainPath);
  await reset(project.solution);
  const bit = byId("state").querySelector(".suggested");
  bit?.click();
  if (bit) byId("results").scrollIntoView({ block: "nearest" });
}

function generateInputs() {
  // The sample has each message twice, and the bit should flip in between.
  byId("after").value = build.sample.trimEnd().split("\n").length / 2;
  inputEditor.replace(build.sample);
}

async function share() {
  const { fragment, error } = await shareProject(project, build.modules, { after: after(), repairs: byId("repairs").checked });
  if (error) return showError(error);
  const link = element("input", { id: "link", readonly: "", value: new URL(`#${fragment}`, location) });
  const label = element("label", { for: "link" }, "This link contains the program and its inputs.");
  showNotice(label, link);
  link.select();
  navigator.clipboard?.writeText(link.value).then(
    () => label.prepend("Copied. "),
    () => label.append(" Copy it from here:"),
  );
}

byId("share").onclick = share;
byId("message").onchange = ({ target }) => {
  project.message = target.value;
  compileAndRun();
};
byId("file").onchange = ({ target }) => openFile(target.value);
byId("reset").onclick = () => reset();
byId("solve").onclick = solve;
byId("generate").onclick = generateInputs;
byId("run").onclick = () => (reference ? compare(flip) : compileAndRun());
byId("after").oninput = compileAndRun;
byId("stop").onclick = () => stop("Stopped.");
byId("repairs").onchange = () => compare(flip);
onhashchange = openProject;
// Edits exist only in this page, so the browser should ask before it discards them.
onbeforeunload = (event) => {
  if (Object.keys(files).some((path) => files[path] !== originals[path])) event.preventDefault();
};
showMenu();
openProject();
