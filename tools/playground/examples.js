// Prints the sources and traces of the examples as JSON, for the page.
// Files keep their paths in the repository, because an example can use modules from another folder.
const fs = require("node:fs");
const path = require("node:path");

process.chdir(path.join(__dirname, "../.."));
// SimpleKV needs the Lua extension, which is written in C.
const names = fs.readdirSync("examples").filter((name) => !["README.md", "simplekv"].includes(name));
const examples = names.map((name) => ({ name, folder: fs.existsSync(`servers/${name}`) ? `servers/${name}` : `examples/${name}` }));
const files = {};
for (const { folder } of examples) {
  for (const file of fs.readdirSync(folder, { recursive: true })) {
    const isSource = /\w\.pasc$/.test(file) && !/^tests\/|_test\.pasc$/.test(file);
    if (isSource || file === "trace.jsonl") files[`${folder}/${file}`] = fs.readFileSync(path.join(folder, file), "utf8");
  }
}
process.stdout.write(JSON.stringify({ examples, files }));
