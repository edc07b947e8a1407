// The page's end of the worker. It has one request at a time, and replaces the worker to cancel it.

const PATIENCE_SECONDS = 60;

let worker = null;
let timeout = null;

/** Abandons the current request, if there is one. Its promise never settles. */
export function cancel() {
  if (timeout !== null) finish(true);
}

/** Resolves to the answer, or to `{ error }`. */
export function ask(request) {
  cancel();
  worker ??= new Worker("worker.js", { type: "module" });
  worker.postMessage(request);
  return new Promise((resolve) => {
    const settle = (answer) => {
      finish(answer.isFatal);
      resolve(answer);
    };
    const fail = (error) => settle({ error, isFatal: true });
    timeout = setTimeout(fail, PATIENCE_SECONDS * 1000, `Stopped after ${PATIENCE_SECONDS} s.`);
    worker.onmessage = ({ data }) => settle(data);
    worker.onerror = () => fail("The worker could not be loaded.");
  });
}

function finish(endsWorker) {
  clearTimeout(timeout);
  timeout = worker.onmessage = worker.onerror = null;
  if (endsWorker) {
    worker.terminate();
    worker = null;
  }
}
