// Everything that the page can open: the lessons, the examples and shared links. Each project has its own folder.

import { lessons } from "../lessons/index.js";
import { decode, encode, isShared } from "./link.js";
import { load, save } from "./storage.js";

const bundle = await fetch("examples.json")
  .then((response) => response.json())
  .catch(() => ({ examples: [], files: {}, error: "The examples could not be loaded. Check your connection, and reload the page." }));

/** The lessons work without the examples. */
export const loadError = bundle.error;

const EXAMPLE_TASK = "Edit the program or its inputs, or click any bit under *Memory* to flip it.";

const project = (fields) => ({
  mainPath: `${fields.folder ?? fields.id}/${fields.name}.pasc`,
  tracePath: `${fields.folder ?? fields.id}/trace.jsonl`,
  /** What precedes the paths that a link contains. */
  root: "",
  /** The message that rows of CSV become, and the options for reading them. */
  message: "",
  options: "",
  after: 1,
  repairs: true,
  flip: null,
  ...fields,
});

export const course = lessons.map(project);
export const examples = bundle.examples.map(({ name, folder }) => project({ id: name, name, folder, after: 2, task: EXAMPLE_TASK }));

/** The texts by path, before any edit. */
export const originals = bundle.files;
for (const { mainPath, program, tracePath, trace } of course) Object.assign(originals, { [mainPath]: program, [tracePath]: trace });

const shared = [];

/** The folder of a link depends on the order in which links are opened, so its files are kept under the link itself. */
function storedName(path) {
  const link = shared.find(({ root }) => path.startsWith(root));
  return link ? `${link.id} ${path.slice(link.root.length)}` : path;
}

/** The texts by path, as edited. */
export const files = Object.fromEntries(Object.entries(originals).map(([path, text]) => [path, load(path) ?? text]));

export function saveFile(path, text) {
  files[path] = text;
  save(storedName(path), text === originals[path] ? null : text);
}

/** The controls as the visitor has left them, or else as the project starts. */
export const savedControls = (project) => ({ ...project, ...JSON.parse(load(`${project.id} controls`)) });
export const saveControls = (project, controls) => save(`${project.id} controls`, JSON.stringify(controls));

/** Resolves to the project that a fragment names or contains, or to `{ error }`. */
export async function findProject(id) {
  const known = [...course, ...examples, ...shared].find((project) => project.id === id);
  if (known || !isShared(id)) return known ?? course[0];
  const link = await decode(id);
  return link.error ? link : addShared(id, link);
}

/** Each link gets a new folder, so it cannot replace a file that the visitor has edited. */
function addShared(id, link) {
  const number = shared.length + 1;
  const root = `link-${number}/`;
  shared.push({
    id,
    title: `Shared link ${number}`,
    introduction: "This program comes from a shared link. It runs only in your browser.",
    task: EXAMPLE_TASK,
    root,
    mainPath: root + link.main,
    tracePath: `${root}trace.jsonl`,
    message: link.message,
    options: link.options,
    after: link.after,
    repairs: link.repairs,
    flip: link.flip,
  });
  for (const [path, text] of Object.entries({ ...link.files, "trace.jsonl": link.trace })) {
    originals[root + path] = text;
    files[root + path] = load(storedName(root + path)) ?? text;
  }
  return shared.at(-1);
}

/** Resolves to `{ fragment }` or `{ error }`. `modules` are the paths of the files that the program uses. */
export function shareProject({ root, mainPath, tracePath }, modules, controls) {
  const paths = [mainPath, ...modules].filter((path) => path.startsWith(root) && path in files);
  const texts = Object.fromEntries(paths.map((path) => [path.slice(root.length), files[path]]));
  return encode({ main: mainPath.slice(root.length), files: texts, trace: files[tracePath], ...controls });
}
