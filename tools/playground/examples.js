// Prints the sources and traces of the examples as JSON, for the page.
const fs = require("node:fs");
const path = require("node:path");

const root = path.join(__dirname, "../../examples");
// SimpleKV needs the Lua extension, which is written in C.
const names = fs.readdirSync(root).filter((name) => name !== "simplekv");
const files = {};
for (const name of names) {
  const server = path.join(root, "../servers", name);
  const folder = fs.existsSync(server) ? server : path.join(root, name);
  for (const file of fs.readdirSync(folder, { recursive: true })) {
    const isSource = /\w\.pasc$/.test(file) && !/^tests\/|_test\.pasc$/.test(file);
    if (isSource || file === "trace.jsonl") files[`${name}/${file}`] = fs.readFileSync(path.join(folder, file), "utf8");
  }
}
process.stdout.write(JSON.stringify({ names, files }));
