// Shows the outputs of a run, and judges them against the run without a flip.

import { element } from "./dom.js";

const count = (number, noun) => `${number} ${noun}${number === 1 ? "" : "s"}`;
// The CRC covers the number of a message, so one missing message would make all later ones look wrong.
const key = ({ input, text }) => `${input} ${text.replace(/, "crc": \d+}$/, "")}`;
const outputs = (run) => run.lines.filter(({ kind }) => kind === "output");

export function clearOutcome(article, text = "") {
  Object.assign(article.querySelector("p"), { className: "", textContent: text });
  article.querySelector("ol").replaceChildren();
}

export function showOutcome(article, run, reference, isFlipped) {
  if (run.error) return clearOutcome(article, run.error);
  const expected = new Set(outputs(reference).map(key));
  const wrong = new Set(outputs(run).filter((line) => !expected.has(key(line))));
  const [className, textContent] = verdict(run, reference, wrong.size, isFlipped);
  Object.assign(article.querySelector("p"), { className, textContent });

  const item = (line) => {
    const input = line.input > run.inputs ? "end" : line.input;
    return element("li", { class: wrong.has(line) ? "output wrong" : line.kind, "data-input": input }, line.text);
  };
  const list = article.querySelector("ol");
  list.replaceChildren(...run.lines.map(item));
  const notable = list.querySelector(".wrong, .repair, .trap");
  list.scrollTop = notable ? notable.offsetTop - list.clientHeight / 3 : 0;
}

function verdict(run, reference, wrong, isFlipped) {
  const [trap, repair] = ["trap", "repair"].map((kind) => run.lines.find((line) => line.kind === kind));
  const when = ({ input }) => (input > run.inputs ? "in the final check of memory" : `at input ${input}`);
  const all = (of) => outputs(of).map(key).join("\n");
  if (wrong) return ["wrong", `Sent ${count(wrong, "wrong message")}.`];
  if (trap) return ["trap", `Trapped ${when(trap)}. Nothing wrong was sent.`];
  if (all(run) !== all(reference)) return ["wrong", "Messages are missing, repeated or out of order."];
  if (repair) return ["repair", `Repaired ${when(repair)}. Every message is correct.`];
  if (isFlipped) return ["", "This flip changed no message. Try another bit."];
  return ["", `Sent ${count(outputs(run).length, "message")} for ${count(run.inputs, "input")}.`];
}
