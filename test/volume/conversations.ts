// Seeded scripts for a client and a server, which `scripted-peer.py` plays. On a direct connection each has only one
// possible outcome, so any difference is the fault of what stands in between.
import { Random } from "../../src/base/random.js";

type Step = readonly [
  name: "send" | "receive" | "exchange" | "flood" | "pause" | "write" | "shut" | "reset",
  value?: number,
];

export interface Conversation {
  readonly ending: string;
  readonly client: readonly Step[];
  readonly server: readonly Step[];
}

/** What the side that begins a part does, and what the other does. */
type Part = readonly [first: Step[], second: Step[]];

const TO_THE_END = Number.MAX_SAFE_INTEGER;
/** The largest fills all buffers on the way. */
const SIZES = [1, 100, 5000, 70_000, 400_000, 3_000_000];
/** These fit into the buffer of a side that does not read yet. */
const SMALL_SIZES = [1, 100, 20_000];
const PAUSES_MS = [0, 0, 0, 5, 150];

export function conversations(seed: number, count: number): Conversation[] {
  const random = new Random(seed);
  const pick = <T>(values: readonly T[]): T => values[random.below(values.length)]!;
  const pause = (): Step => ["pause", pick(PAUSES_MS)];
  const send = (): Step => ["send", pick(SIZES)];
  const readAll: Step = ["receive", TO_THE_END];
  const flood = (): Step => ["flood", pick([10, 1_000_000])];

  const turn = (): Part => {
    const size = pick(SIZES);
    return random.below(4) === 0
      ? [[["exchange", size]], [pause(), ["exchange", size]]]
      : [[["send", size]], [pause(), ["receive", size]]];
  };
  const endings: Readonly<Record<string, () => Part>> = {
    close: () => [[send()], [pause(), readAll]],
    "half-close": () => [
      [send(), ["shut"], pause(), readAll],
      [pause(), readAll, pause(), send()],
    ],
    "reset behind data": () => [
      [send(), ["reset"]],
      [pause(), readAll],
    ],
    "reset after a half-close of the other side": () => [
      [readAll, send(), ["reset"]],
      [["shut"], pause(), readAll],
    ],
    "refusal of an upload": () => [
      [["receive", 1], pause(), ["send", pick(SMALL_SIZES)], ["reset"]],
      [flood(), pause(), readAll],
    ],
    "write after a close": () => [[send()], [readAll, pause(), flood()]],
    "reset after a half-close": () => [
      [send(), ["shut"], pause(), ["reset"]],
      [readAll, pause(), flood()],
    ],
  };

  return Array.from({ length: count }, (_, number) => {
    const ending = Object.keys(endings)[number % Object.keys(endings).length]!;
    const client: Step[] = [];
    const server: Step[] = [];
    for (const [first, second] of [...Array.from({ length: random.below(4) }, turn), endings[ending]!()]) {
      // Then the gate has to hold what the server sends next.
      if (random.below(2) === 0) server.push(["write"]);
      const isClientFirst = random.below(2) === 0;
      client.push(...(isClientFirst ? first : second));
      server.push(...(isClientFirst ? second : first));
    }
    return { ending, client, server };
  });
}
