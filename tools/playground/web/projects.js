// Everything that the page can open: the lessons and the examples. Each project has a folder, named after its id.

import { lessons } from "../lessons/index.js";

const bundle = await (await fetch("examples.json")).json();

const EXAMPLE_TASK = "Edit the program or its inputs, or click any bit under *Memory* to flip it.";

const project = (fields) => ({
  mainPath: `${fields.id}/${fields.name}.pasc`,
  tracePath: `${fields.id}/trace.jsonl`,
  after: 1,
  repairs: true,
  ...fields,
});

export const course = lessons.map(project);
export const examples = bundle.names.map((name) => project({ id: name, name, after: 2, task: EXAMPLE_TASK }));

/** The texts by path, before any edit. */
export const originals = bundle.files;
for (const { mainPath, program, tracePath, trace } of course) Object.assign(originals, { [mainPath]: program, [tracePath]: trace });

export const findProject = (id) => [...course, ...examples].find((it) => it.id === id) ?? course[0];
