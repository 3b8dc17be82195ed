// Generated commands and queries of ordinary JavaScript run on a machine and on plain objects, with errors, snapshots
// and restarts at random points. Results and states must be equal, or the machine must refuse without a trace.
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect, isDeepStrictEqual, types } from "node:util";
import { fc } from "../../../test/support/seeded.js";
import { jsonMachine } from "./json-machine.js";
import { stateBytes } from "./json-state.js";

type Fields = Record<PropertyKey, unknown>;
type Pairs = Map<unknown, unknown>;
/** `value` is a new one or a part of the state, and `n` a small number. */
type Operation<Part> = (part: Part, value: unknown, n: number) => unknown;

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;
const isLeaf = (value: unknown) => !isObject(value) || types.isDate(value) || types.isUint8Array(value);
const rank = (value: unknown) => (typeof value === "number" ? value || 0 : -1);
const byRank = (a: unknown, b: unknown) => rank(a) - rank(b);
const keyIn = (part: object, n: number) =>
  [...Object.keys(part), "new", "7"].at(n % 2 === 0 ? n / 2 : -1 - (n % 3)) ?? "a";

function partsOf(value: unknown): unknown[] {
  if (isLeaf(value)) return [];
  return value instanceof Map
    ? [...value].flat()
    : value instanceof Set
      ? [...value]
      : Object.values(value as object);
}

/** As lodash does it: it asks the engine what something is. */
function cloneDeep(value: unknown, copies = new Map<unknown, unknown>()): unknown {
  if (!isObject(value) || copies.has(value)) return copies.get(value) ?? value;
  const known = <T>(copy: T): T => copies.set(value, copy) && copy;
  if (types.isDate(value)) return known(new Date(value.getTime()));
  if (types.isUint8Array(value)) return known(Buffer.isBuffer(value) ? Buffer.from(value) : value.slice());
  const copy = known(
    Object.getPrototypeOf(value) === null ? Object.create(null) : new (value.constructor as MapConstructor)(),
  );
  if (types.isMap(value))
    for (const [key, part] of value) copy.set(cloneDeep(key, copies), cloneDeep(part, copies));
  else if (types.isSet(value)) for (const part of value) copy.add(cloneDeep(part, copies));
  else for (const [key, part] of Object.entries(value)) copy[key] = cloneDeep(part, copies);
  if (Array.isArray(value)) copy.length = value.length;
  return copy;
}

/** As immer does it. */
function freezeDeep(value: unknown): unknown {
  if (isLeaf(value) || Object.isFrozen(value)) return value;
  Object.freeze(value);
  for (const part of partsOf(value)) freezeDeep(part);
  return value;
}

const ON_ANY: Operation<object>[] = [
  (part) => cloneDeep(part),
  (part) => isDeepStrictEqual(part, cloneDeep(part)),
  (part) => inspect(structuredClone(part), { depth: 1 }).length > 0 && partsOf(structuredClone(part)).length,
  (part, value) => [
    part === value,
    Object.keys(part),
    Object.prototype.toString.call(part),
    part.constructor?.name,
  ],
  (part) => (isLeaf(part) ? JSON.stringify(part) : partsOf(part).indexOf(partsOf(part).at(-1))),
  (part, _, n) =>
    n === 0 ? freezeDeep(part) : n === 1 && !isLeaf(part) ? Object.seal(part) : Object.isFrozen(part),
];

const ON_OBJECT: Operation<Fields>[] = [
  (part, value, n) => (part[keyIn(part, n)] = value),
  (part, value, n) => (part[keyIn(part, n)] = value),
  (part, value) => (part.made ??= value),
  (part, _, n) => delete part[keyIn(part, n)],
  (part, value, n) => Object.assign(part, { again: part[keyIn(part, n)], value }),
  (part, value, n) => ({ ...part, [keyIn(part, n)]: value }),
  (part, _, n) => [keyIn(part, n) in part, Object.hasOwn(part, keyIn(part, n)), Object.entries(part)],
];

const ON_ARRAY: Operation<unknown[]>[] = [
  (part, value) => part.push(value, value),
  (part, value) => part.unshift(value),
  (part, _, n) => (n < 3 ? part.pop() : part.shift()),
  (part, value, n) => part.splice(n - 2, n % 3, value),
  (part, value, n) => (part[n] = value),
  (part, _, n) => (n < 3 ? delete part[n] : Object.assign(part, { length: n - 2 })),
  (part, _, n) => (n < 2 ? part.sort() : n < 4 ? part.sort(byRank) : part.reverse()),
  (part, value, n) => (n < 3 ? part.fill(value, n) : part.copyWithin(0, 1)),
  (part, value) => part.filter((each) => each !== value).sort(byRank),
  (part, value, n) => [
    part.map((each) => ({ each })),
    part.slice(n).reverse(),
    part.concat(value),
    part.flat(),
  ],
  (part, value) => [part.includes(value), part.indexOf(value), part.findLast(isObject), part.some(isObject)],
  (part) => [part.reduce<number>((sum, each) => sum + rank(each), 0), part.toSorted(byRank), new Set(part)],
];

const ON_MAP: Operation<Pairs>[] = [
  (part, value, n) => part.set(n, value),
  (part, value, n) => part.set(value, n),
  (part, value, n) => part.delete([...part.keys(), value][n]),
  (part, _, n) => n === 0 && part.clear(),
  (part, value, n) => [part.get(n), part.get(value), part.has(value), part.size, new Map(part)],
];

const ON_SET: Operation<Set<unknown>>[] = [
  (part, value) => part.add(value),
  (part, value, n) => part.delete([...part, value][n]),
  (part, value) => [part.has(value), part.size, new Set(part), Array.from(part.entries())],
];

const ON_DATE: Operation<Date>[] = [(part, _, n) => part.setUTCDate(n), (part) => new Date(+part + 1)];
const ON_BYTES: Operation<Uint8Array>[] = [(part, _, n) => part.fill(n, 1), (part) => part.subarray(1)];

/** The state cannot hold what these leave. */
const WRONG: Operation<Fields>[] = [
  (part) => (part[Symbol.for("key")] = 1),
  (part) => (part.found = "abc".match(/b/)),
  (part) => (part.run = [{ run() {} }]),
  (part) => (part.pattern = new Map([[/a/, 1]])),
  (part) => Object.defineProperty(part, "sum", { get: () => 1, enumerable: true }),
];

function operationsOn(part: object): Operation<never>[] {
  if (part instanceof Map) return ON_MAP;
  if (part instanceof Set) return ON_SET;
  if (part instanceof Date) return ON_DATE;
  return part instanceof Uint8Array ? ON_BYTES : Array.isArray(part) ? ON_ARRAY : ON_OBJECT;
}

const NEW: ((last: unknown) => unknown)[] = [
  (last) => last,
  (last) => last,
  (last) => ({ last, list: [2, 1] }),
  (last) => [last, [3]],
  (last) => new Map([[last, { n: 1 }]]),
  (last) => new Set([last, Number.NaN]),
  (last) => Object.freeze({ last, list: Object.freeze([1]) }),
  (last) => Object.assign(Object.create(null), { last }),
  () => [new Date(9), Buffer.from("abc"), Uint8Array.of(1, 2), 5n, -0, undefined],
  () => 4,
];

const constants = () => ({ roles: ["guest"], limits: new Map([["files", { most: 3 }]]), since: new Date(1) });

function initial() {
  return {
    list: [3, { name: "ann", tags: ["a"] }, 1, [2]],
    map: new Map<unknown, unknown>([
      [1, { n: 1 }],
      [{ key: 1 }, [1]],
    ]),
    set: new Set<unknown>([1, { n: 2 }]),
    more: { at: new Date(1000), bytes: Uint8Array.of(1, 2, 3), buffer: Buffer.from("xyz") },
  };
}

const small = fc.nat(5);
const choice = fc.noBias(fc.nat(1000));
const action = fc.record({
  path: fc.array(choice, { maxLength: 3 }),
  operation: choice,
  value: choice,
  n: small,
});
const call = fc.record({
  kind: fc.constantFrom("command", "command", "command", "command", "query", "error", "wrong"),
  usesConstant: fc.boolean(),
  actions: fc.array(action, { minLength: 1, maxLength: 8 }),
  restarts: fc.constantFrom(false, false, true),
});
type Call = typeof call extends fc.Arbitrary<infer Value> ? Value : never;

/** Returns what each action has seen. Each can use a part that the one before has returned or worked on. */
function perform(state: object, { kind, usesConstant, actions }: Call, shared: object): unknown[] {
  const hasConstant = usesConstant && (kind === "command" || kind === "error");
  if (hasConstant) (state as Fields).user = { ...shared };
  // Nothing can take back that a constant was frozen.
  const onAny = hasConstant ? ON_ANY.slice(0, -1) : ON_ANY;
  let last: unknown = null;
  const seen = actions.map(({ path, operation, value, n }, i) => {
    let part = state;
    for (const step of path) {
      const parts = partsOf(part).filter(isObject);
      part = parts[step % parts.length] ?? part;
    }
    const isWrong = kind === "wrong" && i === actions.length - 1;
    const operations = isWrong ? WRONG : operation % 4 === 0 ? onAny : operationsOn(part);
    const chosen = operations[Math.floor(operation / 4) % operations.length]!;
    const result = chosen(part as never, NEW[value % NEW.length]!(last), n);
    last = isObject(result) && n % 2 === 0 ? result : part;
    return result;
  });
  if (kind === "error") throw new RangeError("on purpose");
  return seen;
}

function program() {
  const shared = constants();
  const run = (state: object, given: Call) => perform(state, given, shared);
  return { shared, machine: jsonMachine({ initial: initial(), commands: { run }, queries: { run } }) };
}

function outcomeOf(run: () => unknown): { result?: unknown; error?: Error } {
  try {
    return { result: run() };
  } catch (error) {
    return { error: error as Error };
  }
}

/** The bytes also show the order of keys, holes, and which objects are the same. */
function assertSame(actual: unknown, expected: unknown): void {
  const isSame = Buffer.from(stateBytes(actual)).equals(stateBytes(expected));
  assert.ok(
    isSame,
    isSame ? "" : `${inspect(actual, { depth: 6 })} is not ${inspect(expected, { depth: 6 })}`,
  );
}

test("generated commands and queries work as on plain objects, or are refused without a trace", async () => {
  const counts = { command: 0, query: 0, refused: 0 };
  const check = async (calls: Call[]) => {
    let { machine, shared } = program();
    let plain: object = initial();
    for (const given of calls) {
      const next = cloneDeep(plain) as object;
      const expected = outcomeOf(() => perform(next, given, constants()));
      const isQuery = given.kind === "query";
      const { result, error } = outcomeOf(() =>
        isQuery
          ? machine.query({ run: given })
          : machine.apply(machine.decode(machine.encode({ run: given })), 1),
      );
      if (error !== undefined) {
        counts.refused += 1;
        const isMeant = isQuery
          ? /changed only by a command/
          : given.kind === "wrong"
            ? /^(a \w+ of )*state\b/
            : null;
        if (isMeant?.test(error.message) !== true)
          assert.equal(error.name, expected.error?.name, error.stack);
      } else if (given.kind !== "wrong") {
        counts[isQuery ? "query" : "command"] += 1;
        assert.equal(expected.error, undefined);
        if (isQuery) assertSame(result, expected.result);
        else {
          plain = next;
          assertSame([machine.state, result], [plain, expected.result]);
        }
      } else {
        // It has changed something that is not in the state, or a property that nothing keeps, such as one of bytes.
        plain = cloneDeep(machine.state) as object;
      }
      assertSame(machine.state, plain);
      assertSame(shared, constants());
      if (!given.restarts) continue;
      const before = machine;
      ({ machine, shared } = program());
      await machine.restore(before.snapshot());
      assert.equal(machine.digest!(5), before.digest!(5));
    }
  };
  await fc.assert(fc.property(fc.array(call, { minLength: 4, maxLength: 12 }), check), {
    numRuns: 200,
  });
  assert.ok(counts.command > 300 && counts.query > 20 && counts.refused > 100, inspect(counts));
});
