// Connects the controls. Every change compiles the program and runs its inputs again.

import { byId, element } from "./dom.js";
import { Editor } from "./editor.js";
import { showConclusion, showMenu, showTask } from "./guide.js";
import { judge } from "./judge.js";
import { ask, cancel } from "./machine.js";
import { course, files, findProject, loadError, originals, saveControls, savedControls, saveFile, shareProject } from "./projects.js";
import { clearResults, showResults } from "./results.js";
import { clickBit, showState } from "./state.js";
import { unsaved } from "./storage.js";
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
/** The message that rows of CSV become. */
let message = "";
/** The texts that buttons have put into an editor, which are not the visitor's own work. */
const offered = new Set();

const sources = () => ({ main: project.mainPath, files });
const after = () => Math.min(Math.max(Math.trunc(byId("after").value), 0), 2 ** 31);
/** Every line of a trace starts with a brace. */
const isCsv = () => /^\s*[^\s{]/.test(files[project.tracePath]);
const showNotice = (...parts) => byId("notice").replaceChildren(...parts);
const showError = (text) => showNotice(element("p", { class: "wrong" }, text));

const controls = () => ({ message, options: byId("options").value, after: after(), repairs: byId("repairs").checked });
const isOwnWork = (path) => files[path] !== originals[path] && files[path].trim() !== "" && !offered.has(files[path]);

function run(mode) {
  const csv = isCsv() && byId("message").value ? { message: byId("message").value, options: byId("options").value } : null;
  return ask({ sources: sources(), run: { trace: files[project.tracePath], csv, mode, after: after(), flip } });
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
  saveFile(path, text);
  if (unsaved.size) showError("This browser cannot keep your changes, so they last only until you leave the page.");
  else showNotice();
  build = {};
  invalidate();
  setStatus("Compiling…", true);
  typing = setTimeout(() => compileAndRun(), TYPING_PAUSE_MS);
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
  project = found.error ? (project ?? course[0]) : found;
  const error = found.error ?? loadError;
  if (error) showError(error);
  else showNotice();
  build = {};
  stop("Running…");
  showTask(project);
  openFile(project.mainPath);
  inputEditor.open(project.tracePath, files[project.tracePath]);
  setControls(savedControls(project));
  showBuild();
  scrollTo(0, 0);
  compileAndRun(project.flip);
}

function setControls(wanted) {
  message = wanted.message;
  byId("options").value = wanted.options;
  byId("after").value = wanted.after;
  byId("repairs").checked = wanted.repairs;
}

function changeControls() {
  saveControls(project, controls());
  return compileAndRun();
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
  byId("message").replaceChildren(...messages.map((name) => new Option(name, name, false, name === message)));
  byId("csv").hidden = !isCsv() || !messages.length;
  inputEditor.mark([]);
  byId("input-notes").replaceChildren();
  byId("input-problem").replaceChildren();
  byId("generate").className = "";
}

/** An error in CSV names its own remedy. */
function inputAdvice() {
  if (!build.sample) return ["This program handles no messages. Add a handler, or delete that line."];
  return isCsv() ? [] : ["Edit that line, or click “Generate inputs” to replace all lines with messages that this program handles."];
}

function showFailure(error) {
  const [, source, line, reason] = error.match(/^(inputs|options)(?::(\d+))?: (.*)/s) ?? [];
  if (!reason) return stop(error);
  if (line) inputEditor.markLine(Number(line), reason);
  const place = source === "options" ? "Options: " : line ? `Line ${line}: ` : "";
  const advice = inputAdvice().map((text) => element("p", {}, text));
  byId("input-problem").replaceChildren(element("p", { class: "wrong" }, place + reason), ...advice);
  byId("generate").className = isOwnWork(project.tracePath) ? "" : "primary";
  stop("Nothing ran, because the inputs do not fit the program.");
}

/** `firstFlip` is the bit of a shared link. */
async function compileAndRun(firstFlip = null) {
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
  if (!firstFlip || !clickBit(byId("state"), reference.state, firstFlip)) await compare(null);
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

/** Gives each editor a text, but asks before that replaces the visitor's own work. Returns whether it did. */
function replaceTexts(...texts) {
  const lost = texts.filter(([editor, text]) => isOwnWork(editor.path) && files[editor.path] !== text);
  const names = lost.map(([editor]) => (editor === inputEditor ? "inputs" : "program")).join(" and your ");
  if (lost.length && !confirm(`Replace your ${names}? Until you leave the page, Ctrl-Z in the editor takes that back.`)) return false;
  for (const [editor, text] of texts) {
    offered.add(text);
    editor.replace(text);
  }
  return true;
}

/** Restores the open file, the inputs and the controls, except for `changes`. Resolves to whether it did. */
async function reset(changes = {}) {
  const [program, trace] = [changes.program ?? originals[programEditor.path], changes.trace ?? originals[project.tracePath]];
  if (!replaceTexts([programEditor, program], [inputEditor, trace])) return false;
  setControls({ ...project, ...changes });
  await changeControls();
  return true;
}

async function solve() {
  openFile(project.mainPath);
  if (!(await reset(project.solution))) return;
  const bit = byId("state").querySelector(".suggested");
  bit?.click();
  if (bit) byId("results").scrollIntoView({ block: "nearest" });
}

function generateInputs() {
  const { sample } = build;
  if (!replaceTexts([inputEditor, sample])) return;
  // The sample has each message twice, and the bit should flip in between.
  byId("after").value = sample.trimEnd().split("\n").length / 2;
  changeControls();
}

async function share() {
  const { fragment, error } = await shareProject(project, build.modules, { ...controls(), flip: flip && { copy: flip.copy, word: flip.word, bit: flip.bit } });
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
  message = target.value;
  changeControls();
};
byId("options").oninput = changeControls;
byId("file").onchange = ({ target }) => openFile(target.value);
byId("reset").onclick = () => reset();
byId("solve").onclick = solve;
byId("generate").onclick = generateInputs;
byId("run").onclick = () => (reference ? compare(flip) : compileAndRun());
byId("after").oninput = changeControls;
byId("stop").onclick = () => stop("Stopped.");
byId("repairs").onchange = () => {
  saveControls(project, controls());
  compare(flip);
};
onhashchange = openProject;
onbeforeunload = (event) => {
  if (unsaved.size) event.preventDefault();
};
showMenu();
openProject();
