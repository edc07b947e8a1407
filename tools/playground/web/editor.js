// CodeMirror, with colours for pasc and an undo history for each file.

import { StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { setDiagnostics } from "@codemirror/lint";
import { EditorState } from "@codemirror/state";
import { classHighlighter } from "@lezer/highlight";
import { EditorView, basicSetup } from "codemirror";

const TOKENS = [
  [/^\/\/.*/, "comment"],
  [/^b?"(\\.|[^"\\])*"?|^b'(\\.|[^'\\])*'/, "string"],
  [/^\d\w*/, "number"],
  [/^[A-Z]\w*/, "typeName"],
  [/^(use|param|const|record|enum|message|state|volatile|drop|timer|fn|proc|on|when|invariant|test|expect)(?= [^=])/, "keyword"],
  [/^(let|var|if|else|for|while|break|continue|return|match|attempt|fail|assert)\b/, "keyword"],
  [/^(send|reply|broadcast|set|cancel|and|or|not|in|true|false|none)\b/, "keyword"],
  [/^\w+|^[^]/, null],
];

const language = StreamLanguage.define({
  token: (stream) => TOKENS.find(([pattern]) => stream.match(pattern))[1],
  languageData: { commentTokens: { line: "//" } },
});

export class Editor {
  #states = new Map();
  #view;
  #extensions;
  path = null;

  constructor(parent, label, onChange) {
    this.#view = new EditorView({ parent });
    this.#extensions = [
      basicSetup,
      language,
      syntaxHighlighting(classHighlighter),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": label }),
      EditorView.updateListener.of((update) => update.docChanged && onChange(this.path, update.state.doc.toString())),
    ];
  }

  open(path, text) {
    this.#states.set(this.path, this.#view.state);
    this.path = path;
    this.#view.setState(this.#states.get(path) ?? EditorState.create({ doc: text, extensions: this.#extensions }));
  }

  replace(text) {
    this.#view.dispatch({ changes: { from: 0, to: this.#view.state.doc.length, insert: text } });
  }

  markLine(number, message) {
    const { from, to } = this.#view.state.doc.line(number);
    this.mark([{ file: this.path, from, to, severity: "error", message }]);
  }

  mark(diagnostics) {
    const own = diagnostics.filter(({ file }) => file === this.path);
    this.#view.dispatch(setDiagnostics(this.#view.state, own));
  }
}
