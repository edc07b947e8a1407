// Shows the menu of projects, the task of the open one, and its conclusion once the task is done.

import { byId, element } from "./dom.js";
import { course, examples } from "./projects.js";

const TAGS = { "`": "code", "*": "b" };

const prose = (text = "") => text.split(/(`.+?`|\*.+?\*)/).map((part, index) => (index % 2 ? element(TAGS[part[0]], {}, part.slice(1, -1)) : part));
const link = ({ id, title }, number) => element("a", { href: `#${id}` }, number ? element("span", {}, number) : "", title);
const links = new Map(course.map((lesson, number) => [lesson, link(lesson, number)]));

export function showMenu() {
  byId("lessons").append(...links.values());
  byId("example").append(...examples.map(({ id }) => new Option(id)));
  byId("example").onchange = ({ target }) => (location.hash = target.value);
  // When the playground is served by itself, there is no manual above it.
  byId("manual").hidden = !location.pathname.includes("/playground/");
}

export function showTask(project) {
  for (const [lesson, link] of links) link.ariaCurrent = lesson === project ? "page" : null;
  const isListed = links.has(project) || [...byId("example").options].some(({ value }) => value === project.id);
  if (!isListed) byId("example").append(new Option(project.title, project.id));
  byId("example").value = links.has(project) ? "" : project.id;
  byId("introduction").replaceChildren(...prose(project.introduction));
  byId("task").replaceChildren(...prose(project.task));
  byId("solve").hidden = !project.solution;
}

/** `runs` is null while there are no results. */
export function showConclusion(project, runs) {
  if (!runs || !project.isDone?.(runs)) return byId("conclusion").replaceChildren();
  links.get(project).classList.add("done");
  const number = course.indexOf(project) + 1;
  const next = course[number];
  byId("conclusion").replaceChildren(
    element("p", {}, ...prose(project.conclusion)),
    next ? element("a", { class: "primary", href: `#${next.id}` }, `Lesson ${number}: ${next.title} →`) : "",
  );
}
