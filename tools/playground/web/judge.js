// Judges a run against the reference run, which has no flip.

const count = (number, noun) => `${number} ${noun}${number === 1 ? "" : "s"}`;
// The CRC covers the number of a message, so one missing message would make all later ones look wrong.
const key = ({ input, text }) => `${input} ${text.replace(/, "crc": \d+}$/, "")}`;
const ofKind = (lines, kind) => lines.filter((line) => line.kind === kind);

/**
 * Returns `{ lines, verdict }`. An output that the reference run did not send becomes "wrong", with the text that was
 * `expected` in its place, if any. An output that only the reference run sent is added as "missing".
 */
export function judge(run, reference, isFlipped) {
  if (run.error) return { lines: [], verdict: ["error", run.error] };
  const [trap] = ofKind(run.lines, "trap");
  const due = ofKind(reference.lines, "output").filter(({ input }) => !trap || input < trap.input);
  const sent = ofKind(run.lines, "output");
  const [wrong, missing] = [new Set(without(sent, due)), without(due, sent)];
  const lines = run.lines.map((line) => {
    if (!wrong.has(line)) return line;
    const index = missing.findIndex(({ input }) => input === line.input);
    return { ...line, kind: "wrong", expected: index < 0 ? undefined : missing.splice(index, 1)[0].text };
  });
  lines.push(...missing.map((line) => ({ ...line, kind: "missing" })));
  const isInOrder = sent.map(key).join("\n") === due.map(key).join("\n");
  return { lines, verdict: verdict(lines, run.inputs, isInOrder, isFlipped) };
}

/** Each of `others` cancels one equal line. */
function without(lines, others) {
  const counts = new Map();
  const add = (line, change) => counts.set(key(line), (counts.get(key(line)) ?? 0) + change).get(key(line));
  for (const line of others) add(line, 1);
  return lines.filter((line) => add(line, -1) < 0);
}

function verdict(lines, inputs, isInOrder, isFlipped) {
  const [wrong, missing, [trap], [repair]] = ["wrong", "missing", "trap", "repair"].map((kind) => ofKind(lines, kind));
  const when = ({ input }) => (input > inputs ? "in the final check of memory" : `at input ${input}`);
  if (wrong.length) return ["wrong", `Sent ${count(wrong.length, "wrong message")}.`];
  if (missing.length) return ["wrong", `Failed to send ${count(missing.length, "message")}.`];
  if (!isInOrder) return ["wrong", "Sent messages in the wrong order."];
  if (trap) return ["trap", `Trapped ${when(trap)}. Nothing wrong was sent.`];
  if (repair) return ["repair", `Repaired ${when(repair)}. Every message is correct.`];
  const [failure] = ofKind(lines, "error");
  if (failure) return ["wrong", `Failed ${failure.isReport ? "in “on end”" : when(failure)}, which ends the run.`];
  if (isFlipped) return ["", "This flip changed no message. Try another bit, or an earlier input."];
  const [violation] = ofKind(lines, "invariant");
  if (violation) return ["wrong", `An invariant fails ${violation.input ? `after input ${violation.input}` : "at the start"}.`];
  return ["", `Sent ${count(ofKind(lines, "output").length, "message")} for ${count(inputs, "input")}.`];
}
