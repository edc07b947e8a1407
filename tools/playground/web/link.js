// Puts a project into the fragment of a link, which browsers do not send to the server.
//
// The fragment is JSON, gzipped and in base64url. Gzip's checksum detects a damaged link. Anybody can write a link, so
// `decode` limits its size, and returns only fields that it has checked.

const PREFIX = "share=";
const MAX_CHARACTERS = 32_000;
const MAX_UNPACKED_BYTES = 256 * 1024;
const LIMITS = `A link holds up to ${MAX_UNPACKED_BYTES / 1024} KiB of text, compressed to ${MAX_CHARACTERS.toLocaleString("en")} characters.`;

class TooLarge extends Error {}

export const isShared = (fragment) => fragment.startsWith(PREFIX);

/** Resolves to `{ fragment }` or `{ error }`. */
export async function encode(project) {
  const json = new Blob([JSON.stringify(project)]);
  const tooLarge = { error: `This program and its inputs are too large to share. ${LIMITS}` };
  if (json.size > MAX_UNPACKED_BYTES) return tooLarge;
  const packed = await new Response(json.stream().pipeThrough(new CompressionStream("gzip"))).arrayBuffer();
  const base64 = btoa(Array.from(new Uint8Array(packed), (byte) => String.fromCharCode(byte)).join(""));
  const fragment = PREFIX + base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  return fragment.length > MAX_CHARACTERS ? tooLarge : { fragment };
}

/** Resolves to `{ main, files, trace, message, options, after, repairs, flip }` or `{ error }`. */
export async function decode(fragment) {
  try {
    return checked(await unpack(fragment));
  } catch (error) {
    if (error instanceof TooLarge) return { error: `This link is too large to open. ${LIMITS}` };
    return { error: "This link is damaged or incomplete. Check that you copied all of it, or ask for a new one." };
  }
}

async function unpack(fragment) {
  if (fragment.length > MAX_CHARACTERS) throw new TooLarge();
  const base64 = fragment.slice(PREFIX.length).replaceAll("-", "+").replaceAll("_", "/");
  const packed = new Blob([Uint8Array.from(atob(base64), (character) => character.charCodeAt(0))]);
  const chunks = [];
  let bytes = 0;
  const write = (chunk) => {
    bytes += chunk.length;
    if (bytes > MAX_UNPACKED_BYTES) throw new TooLarge();
    chunks.push(chunk);
  };
  await packed.stream().pipeThrough(new DecompressionStream("gzip")).pipeTo(new WritableStream({ write }));
  return JSON.parse(await new Blob(chunks).text());
}

function checked({ main, files, trace, message, options = "", after, repairs, flip = null }) {
  const isText = (value) => typeof value === "string" && value.isWellFormed();
  const isFile = ([path, text]) => /^[\w./-]{1,200}\.pasc$/.test(path) && isText(text);
  const entries = Object.entries(files);
  const hasTexts = [main, trace, message, options].every(isText) && entries.every(isFile) && Object.hasOwn(files, main);
  const bit = flip && { copy: flip.copy, word: flip.word, bit: flip.bit };
  if (!hasTexts || ![after, ...Object.values(bit ?? {})].every(Number.isSafeInteger) || typeof repairs !== "boolean") throw new TypeError("not a project");
  // The editor converts line endings, and the compiler's positions must match the editor's text.
  const normalise = (text) => text.replace(/\r\n?/g, "\n");
  const texts = Object.fromEntries(entries.map(([path, text]) => [path, normalise(text)]));
  return { main, files: texts, trace: normalise(trace), message, options, after, repairs, flip: bit || null };
}
