// What the compiler accepts of programs with objects, and what it says about their mistakes.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ROOT } from "../support/checkout.js";
import { Example } from "../support/example.js";

const SETTINGS = `--strict --noUncheckedIndexedAccess --exactOptionalPropertyTypes --declaration --noEmit
  --module nodenext --target es2023 --pretty false`.split(/\s+/);

/** The program must have an error in exactly the lines that end in a comment, and its message must contain that. */
async function assertCompilesAsCommented(t: TestContext, program: string) {
  const project = await Example.prepare(t, "program.ts");
  project.write("program.ts", program);
  const tsc = join(ROOT, "node_modules/typescript/bin/tsc");
  const { stdout, stderr } = spawnSync(process.execPath, [tsc, ...SETTINGS, "program.ts"], {
    cwd: project.folder,
    encoding: "utf8",
  });
  assert.equal(stderr, "");
  const errors = stdout.split(/^(?=\S)/m).filter((error) => error !== "");
  const comments = program.split("\n").flatMap((line, index) => {
    const [, text] = line.split(" // ");
    return text === undefined ? [] : { place: `program.ts(${index + 1},`, text };
  });
  assert.equal(errors.length, comments.length, stdout);
  for (const { place, text } of comments)
    assert.ok(
      errors.some((error) => error.startsWith(place) && error.includes(text)),
      `${place} ${text}\n${stdout}`,
    );
}

const DECLARED = `
import { createNode, type DeclaredContext, declaredObject, type Refusal } from "synod/objects";

export interface Shop {
  cart: {
    state: { items: string[] };
    commands: { add(item: string): number; empty(): void; putBack(refusal: Refusal<string>): void };
    queries: { items(limit?: number): string[] };
    effects: { ship(items: string[]): void; ping(): void };
  };
  stock: {
    state: { count: number };
    commands: { take(item: string): void; fill(count: number): void; clear(): void };
  };
}

const remind = ({ now, schedule }: DeclaredContext<Shop, "cart">) => schedule("empty", now);

export const cart = declaredObject<Shop, "cart">({
  initial: { items: [] },
  commands: {
    add(state, item, context) {
      remind(context);
      context.send("stock", item, "take", item, { onRefused: "putBack" });
      return state.items.push(item);
    },
    empty(state, _, { now, schedule, cancel, effect, send }) {
      schedule("add", now, "x");
      cancel("add");
      effect("ship", state.items);
      effect("ping");
      send("stock", "a", "clear");
      send("cart", "a", "add", "x", {});
      schedule("ad", now, "x"); // '"ad"' is not assignable to parameter of type '"add" | "empty" | "putBack"'
      schedule("add", now, 1); // 'number' is not assignable to parameter of type 'string'
      schedule("add", now); // Expected 3 arguments, but got 2
      schedule("empty", now, 1); // '1' is not assignable to parameter of type 'undefined'
      cancel("take"); // '"take"' is not assignable to parameter of type
      effect("shop", []); // '"shop"' is not assignable to parameter of type '"ping" | "ship"'
      effect("ship", "x"); // 'string' is not assignable to parameter of type 'string[]'
      send("stok", "a", "take", "x"); // '"stok"' is not assignable to parameter of type
      send("stock", "a", "add", "x"); // '"add"' is not assignable to parameter of type
      send("stock", "a", "fill", "x"); // 'string' is not assignable to parameter of type 'number'
      send("stock", "a", "fill"); // Expected 4-5 arguments, but got 3
      send("stock", "a", "take", "x", { onRefused: "add" }); // '"add"' is not assignable to type '"putBack"'
      send("stock", "a", "fill", 1, { onRefused: "putBack" }); // takes a Refusal of this argument
    },
    putBack: (state, { message }) => state.items.splice(state.items.indexOf(message.argument), 1),
  },
  queries: { items: (state, limit) => state.items.slice(0, limit) },
  effects: {
    async ship(items, { key, id, objects }) {
      const own = objects.cart.get(key);
      (await own.commands.add(items.join(), { once: id })) satisfies number;
      (await own.queries.items()) satisfies string[];
      await own.commands.add(1); // 'number' is not assignable to parameter of type 'string'
      await objects.stock.get(key).commands.add("x"); // Property 'add' does not exist
      objects.carts; // Did you mean 'cart'?
    },
    ping() {},
  },
  migrations: { 2: (state) => void state.items.sort() },
  grows: (command) => typeof command === "object" && "add" in command,
});

const initial = { count: 0 };
const commands = { take() {}, fill() {}, clear() {} };
export const stock = declaredObject<Shop, "stock">({ initial, commands, queries: {} });
const define = declaredObject<Shop, "stock">;
define({ initial: { count: "" }, commands, queries: {} }); // 'string' is not assignable to type 'number'
define({ initial, commands: { take() {}, fill() {} }, queries: {} }); // Property 'clear' is missing
define({ initial, commands: { ...commands, more() {} }, queries: {} }); // 'more' does not exist
define({ initial, commands: { ...commands, fill(_, _count: string) {} }, queries: {} }); // 'number' is not assignable
define({ initial, commands: { ...commands, async fill() {} }, queries: {} }); // a command must not be async
define({ initial, commands, queries: {}, effects: { ship() {} } }); // declare the effects first

type One<Commands> = { one: { state: object; commands: Commands } };
const counter = declaredObject<One<{ get(): number }>, "one">;
counter({ initial, commands: { get: () => "" }, queries: {} }); // 'string' is not assignable to type 'number'
const runner = declaredObject<One<{ run(work: () => void): void }>, "one">;
runner({ initial, commands: { run() {} }, queries: {} }); // can have only JSON
declaredObject<One<{ pay(to: string, cents: number): void }>, "one">; // too few arguments
declaredObject<{ one: { state: object; commands: object; querys: object } }, "one">; // a type has only state

export const node = createNode({ id: 1, members: {}, dataDir: "", objects: { cart, stock } });
export const mine = node.objects.cart.get("a");
(await mine.commands.add("x")) satisfies number;
await mine.commands.empty();
for await (const items of mine.watch({ items: 1 })) items satisfies string[];
await mine.commands.add(1); // 'number' is not assignable to parameter of type 'string'
const threaded = createNode<{ cart: typeof cart }>({ id: 1, members: {}, dataDir: "", objects: "" });
(await threaded.objects.cart.get("a").queries.items()) satisfies string[];
`;

const UNDECLARED = `
import { type EffectContext, jsonObject, type ObjectContext, type Refusal } from "synod/objects";

type Payment = { to: string; cents: number };

export const wallet = jsonObject({
  initial: { cents: 0 },
  commands: {
    pay: (state, { to, cents }: Payment, { send }) => {
      state.cents -= cents;
      send("wallet", to, "credit", cents, { onRefused: "refund" });
    },
    credit: (state, cents: number) => (state.cents += cents),
    refund: (state, { message }: Refusal<number>) => (state.cents += message.argument),
    later: (_state, name: string, { now, schedule }) => schedule(name, now),
  },
  queries: { cents: (state) => state.cents },
  effects: {
    reward: (cents: number, { key, id, objects }) => objects.wallet.get(key).commands.credit(cents, { once: id }),
  },
});

const nothing = () => {};
const context: ObjectContext = {
  key: "a", now: 0, version: 1, random: Math.random,
  schedule: nothing, cancel: nothing, remove: nothing, effect: nothing,
};
wallet.commands.later({ cents: 0 }, "credit", context);
export const ofEffect: EffectContext = { key: "a", id: "1", signal: new AbortController().signal };
wallet.commands.credit({ cents: 0 }, "1"); // 'string' is not assignable to parameter of type 'number'
`;

test("with a declaration, a wrong name or argument does not compile", (t) =>
  assertCompilesAsCommented(t, DECLARED));

test("without one, objects can send and call, and a test's context needs only what 0.4.0 had", (t) =>
  assertCompilesAsCommented(t, UNDECLARED));
