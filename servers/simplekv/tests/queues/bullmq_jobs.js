// Runs 1,000 BullMQ jobs, some of them delayed, retried or prioritized. Checks that QueueEvents reports the right result for each.
// The node is killed while the workers are busy, so BullMQ has to recover the jobs whose replies are lost.

const assert = require("node:assert/strict");
const fs = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { FlowProducer, Queue, QueueEvents, Worker } = require("bullmq");

const JOBS = 1000;
const BATCH = 20;
const DELAY_MS = 1000;
const DEADLINE_MS = 240_000;
const NAME = "squares";

const nodes = process.argv.slice(2).map((port) => ({ connection: { host: "127.0.0.1", port: Number(port) } }));
const numbers = [...Array(JOBS).keys()];
const isDelayed = (n) => n % 20 === 1;
const isRetried = (n) => n % 20 === 2;
const isPrioritized = (n) => n % 20 === 3 && n > JOBS / 2;

async function waitFor(what, condition) {
  const deadline = performance.now() + DEADLINE_MS;
  while (!(await condition())) {
    assert(performance.now() < deadline, `gave up waiting for ${what}`);
    await sleep(50);
  }
}

function reportErrors(emitter) {
  return emitter.on("error", (error) => console.error(`${emitter.constructor.name}: ${error.message}`));
}

function optionsFor(n) {
  if (isDelayed(n)) return { delay: DELAY_MS };
  if (isRetried(n)) return { attempts: 2, backoff: { type: "fixed", delay: 100 } };
  return isPrioritized(n) ? { priority: 1 + (n % 7) } : {};
}

let started = 0;

async function square(job) {
  const { n } = job.data;
  started += 1;
  if (started === JOBS / 2) fs.writeFileSync("halfway", "");
  // However fast the workers are, some jobs must be left for after the kill.
  if (started > JOBS * 0.75) await waitFor("the node to be killed", () => fs.existsSync("killed"));
  if (isRetried(n) && job.attemptsMade === 0) throw new Error("this attempt fails on purpose");
  return n * n;
}

async function checkJobs(queue, results) {
  await waitFor("an event for each job", () => results.size === JOBS);
  for (const n of numbers) assert.equal(results.get(`job-${n}`), n * n);
  const { completed, ...others } = await queue.getJobCounts();
  assert.equal(completed, JOBS);
  for (const [state, count] of Object.entries(others)) assert.equal(count, 0, `${count} jobs are ${state}`);
  for (const job of await queue.getCompleted()) {
    const { n } = job.data;
    assert.equal(job.returnvalue, n * n);
    if (isDelayed(n)) assert(job.processedOn >= job.timestamp + DELAY_MS, `job ${n} ran too early`);
    if (isRetried(n)) assert.equal(job.attemptsMade, 2);
  }
}

async function checkFlow(events) {
  const children = [4, 5].map((n) => ({ name: "child", queueName: NAME, data: { n } }));
  const { job } = await reportErrors(new FlowProducer(nodes[1])).add({ name: "parent", queueName: NAME, data: { n: 6 }, children });
  assert.equal(await job.waitUntilFinished(events, DEADLINE_MS), 36);
  assert.deepEqual(Object.values(await job.getChildrenValues()).sort(), [16, 25]);
}

async function main() {
  const queue = reportErrors(new Queue(NAME, nodes[0]));
  const events = reportErrors(new QueueEvents(NAME, { ...nodes[0], lastEventId: "0-0" }));
  const results = new Map();
  events.on("completed", ({ jobId, returnvalue }) => results.set(jobId, returnvalue));
  for (let first = 0; first < JOBS; first += BATCH) {
    const batch = numbers.slice(first, first + BATCH);
    await Promise.all(batch.map((n) => queue.add("square", { n }, { jobId: `job-${n}`, ...optionsFor(n) })));
  }

  // Short locks speed up the recovery. On a slow machine, they only make jobs run again.
  const options = { concurrency: 4, lockDuration: 5000, stalledInterval: 1000, maxStalledCount: 1000, runRetryDelay: 500 };
  for (const node of nodes) reportErrors(new Worker(NAME, square, { ...node, ...options }));
  await checkJobs(queue, results);
  await checkFlow(events);
  console.log(`BullMQ ${require("bullmq/package.json").version}: ${JOBS} jobs have the right result`);
  process.exit(0);
}

main();
