// Shows the plain and the hardened run side by side, with one row for each input.

import { byId, element } from "./dom.js";
import { showMessage } from "./message.js";

const MODES = ["plain", "hardened"];
/** More rows than this would make the page slow. */
const MOST_INPUTS = 5000;
/** The place of what `on end` sends. Every other place is the number of an input. */
const REPORT = Infinity;

const banner = (kind, text) => element("tr", { class: kind }, element("td", { colspan: 3 }, text));

export function clearResults(reason) {
  for (const mode of MODES) showVerdict(mode, ["", ""]);
  byId("rows").replaceChildren(banner("note", reason));
}

/** `runs` holds a judged run for each mode, and `inputs` are lines of JSON. `flip` is null, or happened after the input `after`. */
export function showResults(runs, inputs, flip, after) {
  const columns = MODES.map((mode) => column(mode, runs[mode].lines));
  const hasLines = (place) => columns.some(({ lines }) => lines.has(place));
  const row = (place, ...heading) =>
    element("tr", place === REPORT ? { class: "report" } : {}, element("th", { scope: "row" }, ...heading), ...columns.map(({ cell }) => cell(place)));
  const rows = [];
  const addIfUsed = (place, heading) => hasLines(place) && rows.push(row(place, heading));
  const addFlip = (input) => flip && input === Math.min(after, inputs.length) && rows.push(banner("flip", `A bit of “${flip.variable}” flips here`));
  addIfUsed(REPORT, "Report of “on end”");
  addIfUsed(0, "Start");
  addFlip(0);
  inputs.forEach((text, index) => {
    const input = index + 1;
    if (input <= MOST_INPUTS || hasLines(input)) rows.push(row(input, element("b", {}, input), ...showMessage(text, "from")));
    addFlip(input);
  });
  addIfUsed(inputs.length + 1, "Final check of memory");
  if (!inputs.length) rows.push(banner("note", "There are no inputs. Write some, or click “Generate inputs”."));
  if (inputs.length > MOST_INPUTS) rows.push(banner("note", `After input ${MOST_INPUTS}, only the inputs with a result are shown.`));
  byId("rows").replaceChildren(...rows);
  for (const mode of MODES) showVerdict(mode, runs[mode].verdict);

  const notable = byId("rows").querySelector(".wrong, .missing, .repair, .trap, .invariant, .error")?.closest("tr");
  byId("runs").scrollTop = notable ? notable.offsetTop - byId("runs").clientHeight / 2 : 0;
}

function showVerdict(mode, [className, textContent]) {
  Object.assign(byId(`${mode}-verdict`), { className, textContent });
}

/** Returns the lines of a run by their place, and a function that builds the cell of a place. */
function column(mode, all) {
  const lines = Map.groupBy(all, ({ input, isReport }) => (isReport ? REPORT : input));
  const last = all.find(({ kind }) => kind === "trap" || kind === "error");
  const nothing = (place) => element("small", {}, last && place > last.input ? "stopped" : "–");
  return { lines, cell: (place) => element("td", { class: mode }, ...(lines.get(place)?.map(showLine) ?? [nothing(place)])) };
}

function showLine({ kind, text, expected }) {
  if (!["output", "wrong", "missing"].includes(kind)) return element("p", { class: kind }, text);
  const prefix = kind === "missing" ? "not sent: " : kind === "wrong" && !expected ? "unexpected: " : "";
  return element("p", { class: kind, title: text }, prefix, ...showMessage(text, "to", expected));
}
