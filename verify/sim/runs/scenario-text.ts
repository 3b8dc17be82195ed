// Schedules as text, so that people can keep, read and change them: a header, then a line for each fault and each
// operation. Rule: parsing gives back exactly what was written, so a scenario written from a seed runs like that seed.
import { faultNamed, NAMED_FAULTS } from "../faults/all-faults.js";
import { parseRequestText, RequestTextError, requestText } from "./request-text.js";
import type { FaultLine, OperationLine, Schedule } from "./schedule.js";

export interface Scenario {
  readonly schedule: Schedule;
  /** The violation that occurred when the scenario was written; null: none. */
  readonly breaks: string | null;
}

/** An error of the caller: a line of the text is not valid in a scenario. */
export class ScenarioFormatError extends Error {
  override readonly name = "ScenarioFormatError";
  readonly code = "scenario-format";
  /** Counted from 1; 0: the error concerns the whole text. */
  readonly line: number;

  constructor(line: number, problem: string) {
    super(line === 0 ? problem : `line ${line}: ${problem}`);
    this.line = line;
  }
}

const NOTHING = "nothing";
const NEVER = "never";
const LONGEST_MS = 3_600_000;
const MOST_REPLICAS = 9;
const LEAST_WITH_WITNESS = 3;
const MOST_CLIENTS = 100;
const NO_CHOICES = {};

interface Setting<Value> {
  readonly word: string;
  text(value: Value): string;
  /** Returns null if the text is not valid. */
  parse(text: string): Value | null;
  readonly is: string;
  /** The value if there is no such line, for settings that older scenarios do not have. */
  readonly absent?: Value;
}

type Header = Required<Omit<Schedule, "faults" | "operations">>;

const seconds: Pick<Setting<number>, "text" | "parse" | "is"> = {
  text: (ms) => `${(ms / 1000).toFixed(3)} s`,
  parse: (text) => msOf(/^(\d+\.\d{3}) s$/.exec(text)?.[1]),
  is: "a time of up to an hour such as 61.000 s",
};

/** A record, so that a new setting of a schedule does not compile without an entry. */
const SETTINGS: { readonly [Name in keyof Header]: Setting<Header[Name]> } = {
  seed: { word: "seed", text: String, parse: wholeOf, is: "a whole number" },
  replicas: {
    word: "replicas",
    text: String,
    parse: (text) => within(wholeOf(text), 1, MOST_REPLICAS),
    is: `a number from 1 to ${MOST_REPLICAS}`,
  },
  witness: {
    word: "witness",
    text: String,
    parse: (text) => within(wholeOf(text), LEAST_WITH_WITNESS, MOST_REPLICAS),
    is: `the id of the last first member, from ${LEAST_WITH_WITNESS} to ${MOST_REPLICAS}`,
    absent: 0,
  },
  damageable: {
    word: "damages",
    text: (ids) => (ids.length === 0 ? NOTHING : ids.join(" ")),
    parse: (text) => (text === NOTHING ? [] : listOf(text)),
    is: `ids of replicas with blanks between, or ${NOTHING}`,
  },
  end: { word: "ends", ...seconds },
  goesOn: { word: "goes-on", ...seconds },
  healing: {
    word: "heals",
    text: (seed) => (seed === null ? NEVER : `seed ${seed}`),
    parse: (text) => (text === NEVER ? null : wholeOf(/^seed (\d+)$/.exec(text)?.[1] ?? "")),
    is: `a seed such as seed 7, or ${NEVER}`,
  },
  holders: {
    word: "leases",
    text: String,
    parse: (text) => within(wholeOf(text), 0, MOST_CLIENTS),
    is: `a number from 0 to ${MOST_CLIENTS}`,
    absent: 0,
  },
  watching: {
    word: "watches",
    text: String,
    parse: (text) => within(wholeOf(text), 0, MOST_CLIENTS),
    is: `a number up to ${MOST_CLIENTS}`,
    absent: 0,
  },
  repeating: {
    word: "repeats",
    text: String,
    parse: (text) => within(wholeOf(text), 0, MOST_CLIENTS),
    is: `a number up to ${MOST_CLIENTS}`,
    absent: 0,
  },
  sizes: {
    word: "sizes",
    text: (seed) => `seed ${seed}`,
    parse: (text) => wholeOf(/^seed (\d+)$/.exec(text)?.[1] ?? ""),
    is: "a seed such as seed 7",
    absent: 0,
  },
  hasLeaderLease: {
    word: "leader-lease",
    text: () => "on",
    parse: (text) => (text === "on" ? true : null),
    is: "on",
    absent: false,
  },
  choices: {
    word: "choices",
    text: JSON.stringify,
    parse: choicesOf,
    is: 'JSON such as {"isVolatile":true}',
    absent: NO_CHOICES,
  },
};
const NAMES = Object.keys(SETTINGS) as (keyof Header)[];
/** The value of this setting may be null; elsewhere, null means that the text is not valid. */
const isSetting = (name: keyof Header, text: string) => name === "healing" && text === NEVER;

function wholeOf(text: string): number | null {
  const number = Number(text);
  return /^\d{1,16}$/.test(text) && Number.isSafeInteger(number) ? number : null;
}

function choicesOf(text: string): Header["choices"] | null {
  try {
    return text.startsWith("{") ? JSON.parse(text) : null;
  } catch {
    return null;
  }
}

function within(number: number | null, least: number, most: number): number | null {
  return number === null || number < least || number > most ? null : number;
}

/** Reads seconds with three decimals. */
function msOf(text: string | undefined): number | null {
  return text === undefined ? null : within(Math.round(Number(text) * 1000), 0, LONGEST_MS);
}

function listOf(text: string): number[] | null {
  const ids = text.split(/ +/).map(wholeOf);
  return ids.every((id) => id !== null && id > 0) ? (ids as number[]) : null;
}

export function scenarioText({ schedule, breaks }: Scenario): string {
  const header: Header = { hasLeaderLease: false, choices: NO_CHOICES, ...schedule };
  const setting = <Name extends keyof Header>(name: Name): string => {
    const { word, text } = SETTINGS[name];
    return `${word.padEnd(9)} ${text(header[name])}`;
  };
  const lines = [
    ...schedule.faults.map((line) => ({ at: line.at, text: faultText(line) })),
    ...schedule.operations.map((line) => ({ at: line.at, text: operationText(line) })),
  ].sort((a, b) => a.at - b.at);
  const time = (ms: number) => seconds.text(ms).padStart(10);
  return `${[
    "# Replay it: npm run sim -- --scenario FILE, with --trace for a line for every event.",
    `breaks    ${breaks === null ? NOTHING : breaks.replace(/\s+/g, " ")}`,
    ...NAMES.filter((name) => header[name] !== SETTINGS[name].absent).map(setting),
    "",
    ...lines.map(({ at, text }) => `${time(at)}  ${text}`),
  ].join("\n")}\n`;
}

function faultText({ fault, duration, seed }: FaultLine): string {
  return `${fault}  ${duration} ms  seed ${seed}`;
}

function operationText({ client, replica, request }: OperationLine): string {
  return `client ${client} at ${replica}: ${requestText(request)}`;
}

/** Skips empty lines and lines that begin with #. Throws `ScenarioFormatError`. */
export function parseScenario(text: string): Scenario {
  const found = new Map<string, { readonly value: unknown; readonly line: number }>();
  const faults: FaultLine[] = [];
  const operations: OperationLine[] = [];
  for (const [index, raw] of text.split("\n").entries()) {
    const line = raw.trim();
    const number = index + 1;
    if (line === "" || line.startsWith("#")) continue;
    const timed = /^(\d+\.\d{3}) s +(.*)$/.exec(line);
    if (timed === null) {
      const { word, value } = settingOf(line, number);
      if (found.has(word)) throw new ScenarioFormatError(number, `${word} is there twice`);
      found.set(word, { value, line: number });
      continue;
    }
    const at = msOf(timed[1]);
    if (at === null) throw new ScenarioFormatError(number, `${timed[1]} s is more than an hour`);
    const operation = operationOf(at, timed[2]!, number);
    if (operation === null) faults.push(faultOf(at, timed[2]!, number));
    else operations.push(operation);
  }
  const setting = (word: string, absent?: unknown) => {
    const value = found.has(word) ? found.get(word)!.value : absent;
    if (value === undefined) throw new ScenarioFormatError(0, `there is no line that begins with ${word}`);
    return value;
  };
  const header = Object.fromEntries(
    NAMES.map((name) => [name, setting(SETTINGS[name].word, SETTINGS[name].absent)]),
  );
  const byTime = (a: { at: number }, b: { at: number }) => a.at - b.at;
  const { hasLeaderLease, choices, ...always } = header as unknown as Header;
  const schedule = {
    ...always,
    ...(hasLeaderLease && { hasLeaderLease }),
    ...(choices !== NO_CHOICES && { choices }),
    faults: faults.sort(byTime),
    operations: operations.sort(byTime),
  };
  checkReplicas(schedule);
  return { schedule, breaks: setting("breaks") as string | null };
}

function settingOf(line: string, number: number): { word: string; value: unknown } {
  const [, word, rest] = /^(\S+) +(.*)$/.exec(line) ?? [];
  if (word === "breaks") return { word, value: rest === NOTHING ? null : rest };
  const name = NAMES.find((one) => SETTINGS[one].word === word);
  if (word === undefined || rest === undefined || name === undefined) {
    const words = ["breaks", ...NAMES.map((one) => SETTINGS[one].word)].join(", ");
    throw new ScenarioFormatError(number, `neither a time such as 12.345 s nor one of ${words}`);
  }
  const value: unknown = SETTINGS[name].parse(rest);
  if (value === null && !isSetting(name, rest)) {
    throw new ScenarioFormatError(number, `${word} ${rest}: must be ${SETTINGS[name].is}`);
  }
  return { word, value };
}

function faultOf(at: number, text: string, number: number): FaultLine {
  const [, fault, duration, seed] = /^(.*?) +(\d{1,7}) ms +seed (\d{1,15})$/.exec(text) ?? [];
  if (fault === undefined) {
    throw new ScenarioFormatError(
      number,
      "neither an operation such as client 1 at 2: get k3 nor a fault such as kill 200 ms seed 7",
    );
  }
  if (faultNamed(fault) === null) {
    const names = NAMED_FAULTS.map(({ name }) => name).join("; ");
    throw new ScenarioFormatError(number, `there is no fault ${fault}; there are ${names}`);
  }
  return { at, fault, duration: Number(duration), seed: Number(seed) };
}

/** Null: the line describes a fault. */
function operationOf(at: number, text: string, number: number): OperationLine | null {
  const [, client, replica, request] = /^client (\d{1,3}) at (\d{1,3}): (.*)$/.exec(text) ?? [];
  if (request === undefined) return null;
  if (within(Number(client), 1, MOST_CLIENTS) === null) {
    throw new ScenarioFormatError(number, `client ${client}: must be from 1 to ${MOST_CLIENTS}`);
  }
  try {
    return { at, client: Number(client), replica: Number(replica), request: parseRequestText(request) };
  } catch (error) {
    if (!(error instanceof RequestTextError)) throw error;
    throw new ScenarioFormatError(number, error.message);
  }
}

function checkReplicas({ replicas, witness, damageable, operations }: Schedule): void {
  const named = [...damageable, ...operations.map(({ replica }) => replica)];
  if (witness > 0) named.push(witness);
  const unknown = named.find((id) => id < 1 || id > replicas);
  if (unknown !== undefined) {
    throw new ScenarioFormatError(0, `replica ${unknown} is named, and there are ${replicas}`);
  }
}
