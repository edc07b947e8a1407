// Shows both copies of each variable as bits that can be clicked.

import { element } from "./dom.js";

/**
 * `suggestion` is the `{ copy, bit }` to outline in the first word, if any. `onFlip` gets `{ variable, copy, word, bit }`,
 * or null when the same bit is clicked again.
 */
export function showState(parent, variables, suggestion, onFlip) {
  if (!variables.length) return parent.replaceChildren(element("small", {}, "This program has no state."));
  let flipped = null;
  const onClick = (button, flip) => {
    if (flipped) invert(flipped);
    flipped = flipped === button ? null : button;
    if (flipped) invert(flipped);
    onFlip(flipped && flip);
  };
  const show = ({ name, value, words }, index) => {
    const details = element("details", {}, element("summary", {}, element("b", {}, name), ` = ${value}`));
    const word = ({ address, copies }) => element("div", { class: "word" }, ...copies.map((bits, copy) => row(name, address, copy, bits, onClick)));
    // A large state has too many bits to create them all at once.
    details.ontoggle = () => details.children.length === 1 && details.append(...words.map(word));
    details.open = index === 0;
    if (details.open) details.ontoggle();
    return details;
  };
  parent.replaceChildren(...variables.map(show));
  const suggested = suggestion && parent.querySelectorAll(".bits")[suggestion.copy]?.querySelector(`:nth-last-child(${suggestion.bit + 1})`);
  suggested?.classList.add("suggested");
  suggested?.setAttribute("tabindex", 0);
}

const titleOf = ({ copy, word, bit }) => `copy ${"AB"[copy]}, word ${word}, bit ${bit}`;

/** Clicks a bit of the variables that `parent` shows. Returns whether it is there. */
export function clickBit(parent, variables, flip) {
  const details = parent.children[variables.findIndex(({ words }) => words.some(({ address }) => address === flip.word))];
  if (!details) return false;
  details.open = true;
  details.ontoggle();
  const button = details.querySelector(`[title="${titleOf(flip)}"]`);
  button?.click();
  return button !== null;
}

function row(variable, word, copy, digits, onClick) {
  const buttons = [...digits].map((digit, index) => {
    const bit = digits.length - 1 - index;
    const title = titleOf({ copy, word, bit });
    const attributes = { title, "aria-label": title, "aria-pressed": false, tabindex: bit === 0 ? 0 : -1, class: digit === "1" ? "one" : "" };
    const button = element("button", attributes, digit);
    button.onclick = () => onClick(button, { variable, copy, word, bit });
    button.onkeydown = ({ key }) => ({ ArrowLeft: button.previousSibling, ArrowRight: button.nextSibling })[key]?.focus();
    return button;
  });
  return element("div", { class: "copy" }, element("span", { title: `word ${word}` }, `copy ${"AB"[copy]}`), element("div", { class: "bits" }, ...buttons));
}

function invert(button) {
  button.textContent = button.classList.toggle("one") ? "1" : "0";
  button.ariaPressed = button.ariaPressed !== "true";
}
