// Highlights the pasc code in the manual, with the classes of mdBook's themes. `docs/site/build` adds this to every page.

import { element } from "./dom.js";
import { loadTokenizer } from "./grammar.js";

/** The kind of token of each character. */
function classify(text, tokenize) {
  const state = {};
  return text.split("\n").flatMap((line) => {
    const kinds = Array(line.length + 1).fill(undefined);
    for (const { end, kind } of tokenize(line, state).reverse()) kinds.fill(kind, 0, end);
    return kinds;
  });
}

const textNodes = (node) => (node instanceof Text ? [node] : [...node.childNodes].flatMap(textNodes));

/** Replaces only text nodes, so that the marks of a search remain. */
function highlight(block, tokenize) {
  const remaining = classify(block.textContent, tokenize);
  for (const node of textNodes(block)) {
    const kinds = remaining.splice(0, node.length);
    const parts = new DocumentFragment();
    let start = 0;
    kinds.forEach((kind, index) => {
      if (index + 1 < kinds.length && kinds[index + 1] === kind) return;
      const text = node.data.slice(start, index + 1);
      parts.append(kind ? element("span", { class: `hljs-${kind === "typeName" ? "title" : kind}` }, text) : text);
      start = index + 1;
    });
    node.replaceWith(parts);
  }
}

loadTokenizer().then((tokenize) => document.querySelectorAll("code.language-pasc").forEach((block) => highlight(block, tokenize)));
