// Prints the sources and traces of the examples as JSON, for the page.
// Files keep their paths in the repository, because an example can use modules from another folder.
const fs = require("node:fs");
const path = require("node:path");

process.chdir(path.join(__dirname, "../.."));
// SimpleKV needs the Lua extension, which is written in C. The page reads no job files, so an example needs a trace.
const examples = ["examples", "servers"]
  .flatMap((parent) => fs.readdirSync(parent).map((name) => ({ name, folder: `${parent}/${name}` })))
  .filter(({ name, folder }) => name !== "simplekv" && fs.existsSync(`${folder}/trace.jsonl`));
const files = {};
for (const { folder } of examples) {
  for (const file of fs.readdirSync(folder, { recursive: true })) {
    const isSource = /\w\.pasc$/.test(file) && !/^tests\/|_test\.pasc$/.test(file);
    if (isSource || file === "trace.jsonl") files[`${folder}/${file}`] = fs.readFileSync(path.join(folder, file), "utf8");
  }
}
process.stdout.write(JSON.stringify({ examples, files }));
