// Shows the results of the program's tests.

import { byId, element } from "./dom.js";

export function showTests(tests) {
  const failed = tests.filter(({ failure }) => failure);
  const passed = tests.filter(({ failure }) => !failure);
  byId("tests").hidden = !tests.length;
  byId("test-summary").textContent = `${passed.length} passed, ${failed.length} failed`;
  byId("test-summary").className = failed.length ? "failed" : "passed";
  byId("test-list").replaceChildren(...[...failed, ...passed].map(showTest));
}

function showTest({ name, failure, debug }) {
  return element(
    "li",
    {},
    failure ? element("b", { class: "failed" }, `failed at line ${failure.line}`) : element("b", { class: "passed" }, "ok"),
    ` ${name}`,
    ...debug.map((line) => element("p", { class: "debug" }, line)),
    failure ? element("p", { class: "failed" }, failure.text) : "",
  );
}
