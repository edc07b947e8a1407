// Lets 50,000 delayed BullMQ jobs become due at once, and runs them. Then it drains, cleans and obliterates as many.

const assert = require("node:assert/strict");
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

const JOBS = 50_000;
const BATCH = 1000;
const NAME = "backlog";
// Each of the first 50 fetches also moves 1,000 due jobs. On a busy machine, that outlasts the default lock of 30 s on the first jobs.
const LOCK = process.env.PASC_TIMINGS === "ignore" ? { lockDuration: 3_600_000 } : {};

const nodes = process.argv.slice(2).map((port) => ({ connection: { host: "127.0.0.1", port: Number(port) } }));
const failOnErrors = (emitter) => emitter.on("error", assert.ifError);
const queues = nodes.map((node) => failOnErrors(new Queue(NAME, node)));

async function timed(title, work) {
  const start = performance.now();
  await work();
  console.log(`${title}: ${((performance.now() - start) / 1000).toFixed(1)} s`);
}

async function add(opts) {
  for (let first = 0; first < JOBS; first += BATCH) {
    await queues[0].addBulk([...Array(BATCH).keys()].map((n) => ({ name: "job", data: first + n, opts })));
  }
}

async function work() {
  const runs = new Uint8Array(JOBS);
  const run = async (job) => (runs[job.data] += 1);
  const workers = nodes.map((node) => failOnErrors(new Worker(NAME, run, { ...node, ...LOCK, concurrency: 20 })));
  let longestMs = 0;
  for (const worker of workers) worker.on("completed", (job) => (longestMs = Math.max(longestMs, Date.now() - job.processedOn)));
  while ((await queues[0].getCompletedCount()) < JOBS) await sleep(500);
  await Promise.all(workers.map((worker) => worker.close()));
  console.log(`longest time from fetching a job to completing it: ${(longestMs / 1000).toFixed(1)} s`);
  assert(runs.every((count) => count === 1), "each job has to run once");
}

async function main() {
  await timed("add", () => add({ delay: 1 }));
  assert.equal(await queues[0].getDelayedCount(), JOBS);
  await timed("run", work);
  await timed("clean", async () => assert.equal((await queues[1].clean(0, 0)).length, JOBS));
  await add({});
  await timed("drain", () => queues[2].drain(true));
  assert.equal(await queues[2].count(), 0);
  await add({ delay: 3_600_000 });
  await timed("obliterate", () => queues[1].obliterate());
  for (const queue of queues) assert.equal(await queue.getJobCountByTypes(), 0);
  process.exit(0);
}

main();
