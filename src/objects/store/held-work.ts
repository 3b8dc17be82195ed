// An index in memory of the work that is set aside or paused (O12). Only the record of a failure says so, and a status
// must not read them all each time.
import { stateIn } from "../../library/for-products/machines.js";
import { FAILURE_PREFIX, type Failure } from "./message-records.js";
import type { Row, Table } from "./table.js";

const MARKS: readonly (keyof Failure)[] = ["isSetAside", "pauses"];

export class HeldWork {
  /** The ids of their notes. */
  readonly setAside = new Set<string>();
  /** The ids of the effects. */
  readonly paused = new Set<string>();

  constructor(notes: Table) {
    for (const mark of MARKS)
      for (const id of notes.idsWith(FAILURE_PREFIX, mark)) this.onWritten(null, notes.get(id));
  }

  /** Call this whenever a note changes. */
  onWritten(old: Row | null, row: Row | null): void {
    if (old?.id.startsWith(FAILURE_PREFIX)) {
      this.setAside.delete(old.id);
      if (this.paused.size > 0) this.paused.delete((stateIn(old.record) as Failure).id);
    }
    if (!row?.id.startsWith(FAILURE_PREFIX)) return;
    const { id, isSetAside, pauses } = stateIn(row.record) as Failure;
    if (isSetAside) this.setAside.add(row.id);
    if (pauses !== undefined) this.paused.add(id);
  }
}
