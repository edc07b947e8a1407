// CodeMirror, with colours for pasc and an undo history for each file.

import { StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { setDiagnostics } from "@codemirror/lint";
import { EditorState } from "@codemirror/state";
import { classHighlighter } from "@lezer/highlight";
import { EditorView, basicSetup } from "codemirror";
import { loadTokenizer } from "./grammar.js";

const tokenize = await loadTokenizer();

const language = StreamLanguage.define({
  startState: () => ({}),
  token(stream, state) {
    if (stream.sol()) state.tokens = tokenize(stream.string, state);
    const token = state.tokens.find(({ end }) => end > stream.pos);
    stream.pos = token?.end ?? stream.string.length;
    return token?.kind;
  },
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
    const { doc } = this.#view.state;
    const { from, to } = doc.line(Math.min(Math.max(number, 1), doc.lines));
    this.mark([{ file: this.path, from, to, severity: "error", message }]);
  }

  mark(diagnostics) {
    const own = diagnostics.filter(({ file }) => file === this.path);
    this.#view.dispatch(setDiagnostics(this.#view.state, own));
  }
}
