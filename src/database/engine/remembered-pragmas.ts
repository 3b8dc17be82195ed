// Pragmas that tune a local file, and whose value programs check after setting it. They have no effect here, but a
// stream remembers them. Those that promise a lock or a limit, such as `locking_mode`, keep telling the truth.

const JOURNAL_MODES = ["delete", "persist", "off", "truncate", "memory", "wal"];
const BOOLEAN = { off: 0, no: 0, false: 0, on: 1, yes: 1, true: 1 };
const MOST = 2 ** 31 - 1;

interface Form {
  readonly words?: Readonly<Record<string, number>>;
  /** A number is brought into this range. Without one, the pragma takes no number. */
  readonly range?: readonly [least: number, most: number];
}

/** Batons name them by their position, so a new one goes last. */
const FORMS: ReadonlyMap<string, Form> = new Map<string, Form>([
  ["journal_mode", { words: Object.fromEntries(JOURNAL_MODES.map((mode, i) => [mode, i])) }],
  ["synchronous", { words: { ...BOOLEAN, normal: 1, full: 2, extra: 3 }, range: [0, 3] }],
  ["temp_store", { words: { default: 0, file: 1, memory: 2 }, range: [0, 2] }],
  ["cache_size", { range: [-MOST, MOST] }],
  ["mmap_size", { range: [0, MOST] }],
  ["wal_autocheckpoint", { range: [0, MOST] }],
  ["journal_size_limit", { range: [-1, MOST] }],
  ["fullfsync", { words: BOOLEAN, range: [0, 1] }],
  ["checkpoint_fullfsync", { words: BOOLEAN, range: [0, 1] }],
]);

export const REMEMBERED_PRAGMAS: readonly string[] = [...FORMS.keys()];

/** Undefined for another pragma, and for an argument that means nothing. */
export function valueToRemember(name: string, argument: string): number | undefined {
  const { words = {}, range } = FORMS.get(name) ?? {};
  const word = argument.toLowerCase();
  if (Object.hasOwn(words, word)) return words[word];
  if (range === undefined || !/^-?\d+$/.test(word)) return undefined;
  return Math.min(Math.max(Number(word), range[0]), range[1]);
}

/** The query that answers in the pragma's place, or null if SQLite does. */
export function rememberedAnswer(name: string, pragmas: Readonly<Record<string, number>>): string | null {
  const value = FORMS.has(name) ? pragmas[name] : undefined;
  // A file keeps WAL mode for all its connections, so programs set it on one and check it on another.
  if (name === "journal_mode") return `SELECT '${JOURNAL_MODES[value ?? -1] ?? "wal"}' AS journal_mode`;
  return value === undefined ? null : `SELECT ${value} AS ${name}`;
}
