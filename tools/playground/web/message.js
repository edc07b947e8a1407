// Shows a line of JSON as `Count { total: 5 } to ann`, and marks the fields that differ from an expected line.

import { element } from "./dom.js";

const CLOSERS = { "{": "}", "[": "]" };

/** Returns strings and elements. Both lines are valid JSON, because the machine has read or written them. */
export function showMessage(text, direction, expectedText = text) {
  const [message, expected] = [text, expectedText].map(parse);
  const part = (name, show) => {
    const [value, correct] = [message, expected].map(({ fields }) => fields.get(`"${name}"`));
    return value ? show(value, correct) : [];
  };
  if (!message.fields.has('"type"')) return showValue(message, expected);
  return [...part("type", showName), " ", ...part("body", showValue), " ", element("small", {}, `${direction} `, ...part(direction, showName))];
}

/** Returns a tree of `{ token, fields }`. `JSON.parse` would round 64-bit integers, and so hide flips of their low bits. */
function parse(text) {
  const tokens = text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]]|[^\s,:{}[\]]+/g).reverse();
  const value = () => {
    const [token, fields] = [tokens.pop(), new Map()];
    if (CLOSERS[token]) {
      while (tokens.length && tokens.at(-1) !== CLOSERS[token]) fields.set(token === "{" ? tokens.pop() : fields.size, value());
      tokens.pop();
    }
    return { token, fields };
  };
  return value();
}

const unquote = (token) => token.replace(/^"([\p{L}\w.-]+)"$/u, "$1");
const shape = ({ token, fields }) => [token, ...fields.keys()].join();
const plainText = (value) => showValue(value).join("");
const mark = (text, correct) => element("mark", { title: `should be ${correct}` }, text);

function showName(name, expected = name) {
  const [text, correct] = [name, expected].map(({ token }) => unquote(token));
  return [text === correct ? text : mark(text, correct)];
}

/** Marks the innermost values that differ, each with its `label`. */
function showValue(value, expected = value, label = "") {
  if (shape(value) !== shape(expected)) return [mark(label + plainText(value), plainText(expected))];
  const { token, fields } = value;
  if (!CLOSERS[token]) return [label + token];
  const isObject = token === "{";
  const padding = isObject && fields.size ? " " : "";
  const parts = [label + token + padding];
  // Joining the strings keeps a long list from becoming thousands of nodes.
  const add = (part) => parts.push(typeof part === "string" && typeof parts.at(-1) === "string" ? parts.pop() + part : part);
  [...fields].forEach(([key, field], index) => {
    if (index) add(", ");
    showValue(field, expected.fields.get(key), isObject ? `${unquote(key)}: ` : "").forEach(add);
  });
  add(padding + CLOSERS[token]);
  return parts;
}
