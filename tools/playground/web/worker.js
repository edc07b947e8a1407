// Runs the compiler and the machine, so that the page never waits for them.

const loading = fetch("pasc.wasm").then(async (response) => WebAssembly.instantiate(await response.arrayBuffer()));

onmessage = async ({ data }) => {
  try {
    const { memory, playground_buffer, playground_answer } = (await loading).instance.exports;
    const buffer = (length) => {
      // The call may grow the memory, which replaces `memory.buffer`.
      const address = playground_buffer(length) >>> 0;
      return new Uint8Array(memory.buffer, address, length);
    };
    const request = new TextEncoder().encode(JSON.stringify(data));
    buffer(request.length).set(request);
    postMessage(JSON.parse(new TextDecoder().decode(buffer(playground_answer()))));
  } catch (error) {
    postMessage({ error: `The WebAssembly module failed: ${error.message}`, isFatal: true });
  }
};
