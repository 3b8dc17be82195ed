// Gives a statement the arguments of a client's query, and collects its rows as a `Result`.
import type { Query } from "../../sql/hrana/backend.js";
import { valuesFor } from "../../sql/queries/arguments.js";
import { NO_RESULT, type Result } from "../../sql/queries/results.js";
import type { CarriedValues } from "./carried-values.js";
import type { MemoryAccount } from "./memory-budget.js";
import { valuesOrNulls } from "./optional-arguments.js";
import type { Prepared } from "./prepared.js";
import { RowCollector } from "./row-collector.js";

/** As in `Conditions`. */
interface RowLimits {
  readonly mostBytes: number;
  readonly memory?: MemoryAccount | undefined;
}

export class QueryExecution {
  readonly #query: Query;
  readonly #limits: RowLimits;
  readonly #isInDraft: boolean;
  #collector: RowCollector | null = null;
  #columns = NO_RESULT.columns;

  constructor(query: Query, limits: RowLimits, isInDraft: boolean) {
    this.#query = query;
    this.#limits = limits;
    this.#isInDraft = isInDraft;
  }

  bind(prepared: Prepared): void {
    const query = this.#query;
    this.discard();
    prepared.bind((query.hasOptionalArguments ? valuesOrNulls : valuesFor)(prepared.parameters, query));
    this.#collector = new RowCollector(
      prepared,
      this.#limits.mostBytes,
      this.#limits.memory,
      this.#isInDraft,
    );
  }

  collect(prepared: Prepared): void {
    const { wantsRows, stopsAtFirstRow } = this.#query;
    while (prepared.step()) {
      if (!wantsRows) continue;
      this.#collector!.add();
      if (stopsAtFirstRow && prepared.isReadOnly) break;
    }
    this.#columns = prepared.columns;
  }

  /** Call this if the statement has failed. */
  discard(): void {
    this.#collector?.discard();
    this.#collector = null;
  }

  /** `counters` is null unless the statement changes rows. */
  result(counters: CarriedValues | null): Result {
    if (this.#collector === null) return NO_RESULT;
    const { rows, packed, bytes, memoryBytes } = this.#collector.collected;
    const changes = Number(counters?.counter("changes") ?? 0);
    const rowid = counters?.counter("last_insert_rowid") ?? null;
    return { columns: this.#columns, rows, packed, bytes, memoryBytes, changes, rowid };
  }
}
