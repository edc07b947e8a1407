// Keeps the visitor's work in the browser. A tab prefers its own copy, so that two tabs do not replace each other's work.

const STORES = ["sessionStorage", "localStorage"];
const PREFIX = "pasc playground: ";

/** The names whose latest text could not be kept, because the storage is full or turned off. */
export const unsaved = new Set();

/** Returns null if nothing is kept under this name. */
export function load(name) {
  try {
    return STORES.map((store) => window[store].getItem(PREFIX + name)).find((text) => text !== null) ?? null;
  } catch {
    return null;
  }
}

/** A `text` of null deletes what is kept. */
export function save(name, text) {
  try {
    // If the new text does not fit, an older one must not come back in its place.
    for (const store of STORES) window[store].removeItem(PREFIX + name);
    if (text !== null) for (const store of STORES) window[store].setItem(PREFIX + name, text);
    unsaved.delete(name);
  } catch {
    if (text === null) unsaved.delete(name);
    else unsaved.add(name);
  }
}
