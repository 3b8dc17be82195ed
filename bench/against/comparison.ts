// The results of a comparison, for each row, system and round, and their medians.
import { machine, type Result } from "../chart/results.js";
import { amount, duration, markdownTable, ratio } from "../markdown.js";
import { median, medianRound } from "../median.js";
import type { Figures } from "./measure.js";
import type { Row } from "./suite.js";

/** The other systems are compared with the first one. */
export interface RowFigures {
  readonly row: Row;
  /** By system, then by round. */
  readonly rounds: readonly Figures[][];
}

export interface Table {
  readonly title: string;
  readonly rows: readonly RowFigures[];
}

/** If other programs use more than this, only ratios are reliable, and only after several rounds. */
const BUSY = 0.1;

function mediansOf(rounds: readonly Figures[]): Figures {
  const medians = { ...rounds[0]! };
  for (const name of Object.keys(medians) as (keyof Figures)[]) {
    medians[name] = median(rounds.map((figures) => figures[name]));
  }
  return medians;
}

interface Round {
  readonly own: Figures;
  readonly etcd: Figures;
  readonly ratio: number;
}

/** The round that tables and the chart show for a system. */
function shownRound({ row, rounds }: RowFigures, system: number): Round {
  const name = row.shows ?? "perSecond";
  const all = rounds[system]!.map((own, round) => {
    const etcd = rounds[0]![round]!;
    return { own, etcd, ratio: own[name] / etcd[name] };
  });
  return medianRound(all, (round) => round.ratio);
}

function cellsOf({ unit, shows }: Row, figures: Figures) {
  const each = (micros: number): string => (unit === null ? "" : duration(micros / 1e6));
  const shown = {
    perSecond: amount(figures.perSecond, `${unit}/s`),
    p99: duration(figures.p99 / 1000),
    seconds: duration(figures.seconds),
    cpu: each(figures.cpu),
    anonymous: amount(figures.anonymous / 1e6, "MB"),
  };
  return {
    result: shown[shows ?? "perSecond"],
    cpu: shown.cpu,
    mainThread: each(figures.mainThread),
    p99: shows === undefined ? shown.p99 : "",
  };
}

/** One measurement, to show progress. */
export function figuresLine(system: string, row: Row, figures: Figures): string {
  const { result, cpu, p99 } = cellsOf(row, figures);
  const memory = amount(figures.memory / 1e6, "MB resident");
  const details = [cpu && `CPU ${cpu}`, p99 && `p99 ${p99}`, memory].filter((text) => text !== "");
  return `  ${system.padEnd(24)}${result.padStart(22)}  ${details.join(", ")}`;
}

/** A Markdown table for each system but the first. Columns without figures are left out. */
export function tablesOf(systems: readonly string[], { title, rows }: Table): string[] {
  return systems.slice(1).flatMap((system, i) => {
    const lines = rows.map((figures) => {
      const { row } = figures;
      const round = shownRound(figures, i + 1);
      const own = cellsOf(row, round.own);
      const etcd = cellsOf(row, round.etcd);
      return {
        work: `${row.title} (\`${row.name}\`)`,
        Synod: own.result,
        etcd: etcd.result,
        "Synod / etcd": ratio(round.ratio),
        "Synod, CPU": own.cpu,
        "etcd, CPU": etcd.cpu,
        "Synod, leader's main thread": own.mainThread,
        "Synod, p99": own.p99,
        "etcd, p99": etcd.p99,
      };
    });
    const all = Object.keys(lines[0]!) as (keyof (typeof lines)[number])[];
    const columns = all.filter((column) => lines.some((line) => line[column] !== ""));
    const cells = lines.map((line) => columns.map((column) => line[column]));
    return ["", `${title}; ${system}:`, "", ...markdownTable(columns, cells)];
  });
}

/** The unit of each figure in the results for the chart, and by what to divide it. */
const UNITS = {
  perSecond: ["/s", 1],
  p99: ["s", 1e3],
  seconds: ["s", 1],
  cpu: ["s", 1e6],
  anonymous: ["MB", 1e6],
  memory: ["MB", 1e6],
} as const;

/** The figures of the first two systems, for the chart: of what each row shows, and of the memory after it. */
export function resultsOf({ title, rows }: Table): Result[] {
  return rows.flatMap(({ row, rounds }) => {
    const result = (name: string, figure: keyof typeof UNITS): Result => {
      const [unit, divisor] = UNITS[figure];
      const { own, etcd } = shownRound({ row, rounds }, 1);
      return { table: title, row: name, unit, synod: own[figure] / divisor, etcd: etcd[figure] / divisor };
    };
    return [result(row.name, row.shows ?? "perSecond"), result(`${row.name}, resident memory`, "memory")];
  });
}

export function conditionsOf(rounds: number): string {
  return `The median round of ${rounds}; three members on ${machine()}, fsync on.`;
}

/** Returns null if the machine had little else to do. */
export function busyWarning(tables: readonly Table[]): string | null {
  const all = tables.flatMap(({ rows }) => rows.flatMap(({ rounds }) => rounds.flat()));
  const others = median(all.map((figures) => figures.others));
  if (others <= BUSY) return null;
  const share = `${Math.round(others * 100)} %`;
  return `The machine was busy: other programs used ${share} of it. Measure again when it is quiet; until then these figures mean little.`;
}

export function jsonOf(systems: readonly string[], tables: readonly Table[]): string {
  const byName = <Value>(value: (i: number) => Value): Record<string, Value> =>
    Object.fromEntries(systems.map((system, i) => [system, value(i)]));
  const all = tables.flatMap(({ title, rows }) =>
    rows.map((row) => ({
      table: title,
      name: row.row.name,
      title: row.row.title,
      unit: row.row.unit,
      medians: byName((i) => mediansOf(row.rounds[i]!)),
      ratios: byName((i) => shownRound(row, i).ratio),
      rounds: byName((i) => row.rounds[i]!),
    })),
  );
  return `${JSON.stringify({ systems, warning: busyWarning(tables), rows: all }, null, 2)}\n`;
}
