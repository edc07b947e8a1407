// Starts `pasc lsp` when the first pasc file is opened.

const { workspace } = require("vscode");
const { LanguageClient } = require("vscode-languageclient/node");

let client;

exports.activate = async () => {
  const server = { command: workspace.getConfiguration("pasc").get("path"), args: ["lsp"] };
  client = new LanguageClient("pasc", "pasc", server, {
    documentSelector: ["file", "untitled"].map((scheme) => ({ scheme, language: "pasc" })),
    // A module can also change on disk, for example with the branch.
    synchronize: { fileEvents: workspace.createFileSystemWatcher("**/*.pasc") },
  });
  await client.start();
};

exports.deactivate = () => client?.stop();
