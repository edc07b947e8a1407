// Splits pasc code into tokens for the playground and the manual, with the grammar of the VS Code extension.

import { Registry } from "vscode-textmate";
import definition from "../../../editors/vscode/pasc.tmLanguage.json";

/** The rest of a longer line gets no colours, because matching takes quadratic time. */
const MAX_LINE_LENGTH = 500;

/** The start of a scope's name, and its kind of token. */
const KINDS = [
  [/^comment/, "comment"],
  [/^(string|constant\.character)/, "string"],
  [/^constant\.numeric/, "number"],
  [/^(entity\.name|support)\.type/, "typeName"],
  [/^(storage|keyword\.(control|other|operator\.word)|\w+\.language)/, "keyword"],
];

/** Stands in for Oniguruma. JavaScript's expressions have all that the grammar uses, except for the hex digit `\h`. */
function createOnigScanner(sources) {
  const patterns = sources.map((source) => new RegExp(source.replaceAll("[\\h", "[\\da-fA-F").replaceAll("\\h", "[\\da-fA-F]"), "dgm"));
  const findNextMatchSync = ({ content }, position) => {
    let first = null;
    patterns.forEach((pattern, index) => {
      pattern.lastIndex = position;
      const match = pattern.exec(content);
      if (!match || first?.captureIndices[0].start <= match.index) return;
      first = { index, captureIndices: match.indices.map(([start, end] = [0, 0]) => ({ start, end, length: end - start })) };
    });
    return first;
  };
  return { findNextMatchSync };
}

/** Resolves to a function that splits a line into `{ end, kind }`. Its `state` starts as `{}`, and passes from line to line. */
export async function loadTokenizer() {
  const onigLib = { createOnigScanner, createOnigString: (content) => ({ content }) };
  const grammar = await new Registry({ onigLib, loadGrammar: () => definition }).loadGrammar(definition.scopeName);
  return (line, state) => {
    const { tokens, ruleStack } = grammar.tokenizeLine(line.slice(0, MAX_LINE_LENGTH), state.ruleStack);
    state.ruleStack = ruleStack;
    return tokens.map(({ endIndex, scopes }) => ({
      end: Math.min(endIndex, line.length),
      kind: KINDS.find(([pattern]) => pattern.test(scopes.at(-1)))?.[1],
    }));
  };
}
