// Shows the plain and the hardened run side by side, with one row for each input.

import { byId, element } from "./dom.js";
import { showMessage } from "./message.js";

const MODES = ["plain", "hardened"];
/** More rows than this would make the page slow. */
const MOST_INPUTS = 5000;

const banner = (kind, text) => element("tr", { class: kind }, element("td", { colspan: 3 }, text));

export function clearResults(reason) {
  for (const mode of MODES) showVerdict(mode, ["", ""]);
  byId("rows").replaceChildren(banner("note", reason));
}

/** `runs` holds a judged run for each mode, and `inputs` are lines of JSON. `flip` is null, or happened after the input `after`. */
export function showResults(runs, inputs, flip, after) {
  const headings = inputs.slice(0, MOST_INPUTS).map((text, index) => [element("b", {}, index + 1), ...showMessage(text, "from")]);
  const isComplete = headings.length === inputs.length;
  const columns = MODES.map((mode) => column(mode, runs[mode].lines));
  const rows = [["Start"], ...headings, ...(isComplete ? [["Final check of memory"]] : [])].flatMap((heading, input) => {
    const row = element("tr", {}, element("th", { scope: "row" }, ...heading), ...columns.map((cell) => cell(input)));
    const shown = inputs[input - 1] || row.querySelector("p") ? [row] : [];
    return flip && input === Math.min(after, inputs.length) ? [...shown, banner("flip", `A bit of “${flip.variable}” flips here`)] : shown;
  });
  if (!inputs.length) rows.push(banner("note", "There are no inputs. Write some, or click “Generate inputs”."));
  if (!isComplete) rows.push(banner("note", `Only the first ${MOST_INPUTS} inputs are shown.`));
  byId("rows").replaceChildren(...rows);
  for (const mode of MODES) showVerdict(mode, runs[mode].verdict);

  const notable = byId("rows").querySelector(".wrong, .missing, .repair, .trap, .invariant")?.closest("tr");
  byId("runs").scrollTop = notable ? notable.offsetTop - byId("runs").clientHeight / 2 : 0;
}

function showVerdict(mode, [className, textContent]) {
  Object.assign(byId(`${mode}-verdict`), { className, textContent });
}

/** Returns a function that builds the cell of an input. */
function column(mode, lines) {
  const byInput = [];
  for (const line of lines) (byInput[line.input] ??= []).push(showLine(line));
  const trap = lines.find(({ kind }) => kind === "trap");
  const nothing = (input) => element("small", {}, trap && input > trap.input ? "stopped" : "–");
  return (input) => element("td", { class: mode }, ...(byInput[input] ?? [nothing(input)]));
}

function showLine({ kind, text, expected }) {
  if (!["output", "wrong", "missing"].includes(kind)) return element("p", { class: kind }, text);
  const prefix = kind === "missing" ? "not sent: " : kind === "wrong" && !expected ? "unexpected: " : "";
  return element("p", { class: kind, title: text }, prefix, ...showMessage(text, "to", expected));
}
