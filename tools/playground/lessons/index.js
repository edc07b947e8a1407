// The opening page and the lessons, in order. In their texts, `this` is code and *this* names a control.
//
// `isDone` judges the runs and not the source, so any correct answer counts. `solution` is what "Show me" does; its bit
// belongs to the first variable, and is outlined from the start.

import counter from "../../../docs/first/counter.pasc";
import counterTrace from "../../../docs/first/trace.jsonl";
import accountTrace from "./account.jsonl";
import account from "./account.pasc";
import greeterTrace from "./greeter.jsonl";
import greeter from "./greeter.pasc";
import salesTrace from "./sales.jsonl";
import sales from "./sales.pasc";
import shopTrace from "./shop.jsonl";
import shop from "./shop.pasc";

const COUNTER = { name: "counter", program: counter, trace: counterTrace };
const GREETER = { name: "greeter", program: greeter, trace: greeterTrace };
const ACCOUNT = { name: "account", program: account, trace: accountTrace };
const SALES = { name: "sales", program: sales, trace: salesTrace };
const SHOP = { name: "shop", program: shop, trace: shopTrace };

const REFUSAL = `on Withdraw(m) when m.amount > balance {
    reply Refused { reason: "not enough money" }
}`;

const REPORT = `on end {
    for item, cents in totals {
        send "report", Total { item, cents }
    }
}`;

const has = (run, kind, pattern = /^/) => run.lines.some((line) => line.kind === kind && pattern.test(line.text));
const at = (run, input) => ({ lines: run.lines.filter((line) => line.input === input) });

export const lessons = [
  {
    ...COUNTER,
    id: "start",
    title: "Start",
    task: "Click the outlined bit under *Memory* to corrupt `total`, and see which run still gives the right answer.",
    solution: { flip: { copy: 0, bit: 10 } },
    isDone: ({ plain, hardened }) => has(plain, "wrong") && has(hardened, "repair"),
    conclusion: "The plain run sent a wrong answer. The hardened run repaired the bit, and the program needed no extra code for that.",
  },
  {
    ...GREETER,
    id: "handlers",
    title: "Handlers",
    introduction: "A program declares its messages, and a handler for each one that it accepts. `reply` answers the sender.",
    task: 'Change the handler so that it greets Ann with `"Welcome, Ann"`.',
    solution: { program: greeter.replace("Hello, ", "Welcome, ") },
    isDone: ({ hardened }) => has(hardened, "output", /Welcome, Ann/),
    conclusion: "The handler ran once for each input, with the message in `m`.",
  },
  {
    ...COUNTER,
    id: "state",
    title: "State",
    introduction: "Variables in `state` keep their values from one message to the next. So far, this counter gets 2 and then 3.",
    task: "Add a third line under *Inputs* that brings `total` to 10.",
    solution: { trace: `${counterTrace}{"from": "bob", "type": "Increment", "body": {"by": 5}}\n` },
    isDone: ({ hardened }) => has(at(hardened, 3), "output", /"total": 10\b/),
    conclusion: "All senders share the state. Handlers run one at a time, so they need no locks.",
  },
  {
    ...ACCOUNT,
    id: "conditions",
    title: "Conditions",
    introduction: "A message runs the first handler whose `when` condition is true. Here, input 3 overdraws the account.",
    task: "Add a handler above the last one that replies `Refused` when `m.amount > balance`.",
    solution: { program: account.replace("on Withdraw(m) {", `${REFUSAL}\n\n$&`) },
    isDone: ({ hardened }) => [/"left": 40\b/, /Refused/, /Refused/, /"left": 0\b/].every((reply, index) => has(at(hardened, index + 1), "output", reply)),
    conclusion: "Input 3 is refused, and the last handler sees only withdrawals that it can pay.",
  },
  {
    ...ACCOUNT,
    id: "errors",
    title: "Errors",
    introduction: "A handler that fails changes nothing and sends nothing. That gives you another way to stop the overdraft.",
    task: "Add the line `assert balance >= 0` after the subtraction.",
    solution: { program: account.replace("    reply Paid", "    assert balance >= 0\n$&") },
    isDone: ({ hardened }) => has(at(hardened, 1), "output", /"left": 40\b/) && has(at(hardened, 3), "error"),
    conclusion: "Input 3 failed, so its subtraction never reached the state. A run ends at such a failure, but a service goes on with the next call.",
  },
  {
    ...SALES,
    id: "report",
    title: "A report",
    introduction: "This program adds up sales by item, but sends nothing yet. A handler `on end` runs once, after the last input.",
    task: 'Add `on end { … }`, and in it `for item, cents in totals { send "report", Total { item, cents } }`.',
    solution: { program: `${sales}\n${REPORT}\n` },
    isDone: ({ hardened }) => [/"tea", "cents": 550\b/, /"cake", "cents": 400\b/].every((total) => has(at(hardened, 3), "output", total)),
    conclusion: "The report ran after the last input, and the page shows it first. A job does the same with the rows of a CSV file, and writes the report to a file.",
  },
  {
    ...SHOP,
    id: "flip",
    title: "A flipped bit",
    repairs: false,
    introduction: "Hardware can flip a bit without reporting it. A hardened process runs every handler twice, on two copies of the state.",
    task: "Click the outlined bit under *Memory* to change `price` from 5 to 69.",
    solution: { flip: { copy: 0, bit: 6 } },
    isDone: ({ plain, hardened }) => has(plain, "wrong") && has(hardened, "trap"),
    conclusion: "The plain run sent wrong bills. The hardened run saw that its copies differ, and trapped: it stopped before it sent one.",
  },
  {
    ...SHOP,
    id: "repair",
    title: "Repair",
    repairs: false,
    introduction: "A trap is safe, but the customers get no answer. Checksums show which copy is damaged, so pasc can restore it from the other.",
    task: "Click the outlined bit, this time in copy B, and then turn on *Repair*.",
    solution: { flip: { copy: 1, bit: 6 }, repairs: true },
    isDone: ({ hardened }) => has(hardened, "repair"),
    conclusion: "The hardened run repaired the bit, and every answer is correct. Now pick an example, or paste a program of your own.",
  },
];
