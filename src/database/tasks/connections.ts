// The connections of one thread: a spare one, and those that streams are bound to. Rule: a connection that has seen a
// commit of the draft sees no other state unless that was applied, or has changed only rows. Its schema could pass for
// that of the other state.
import { assert } from "../../base/assert.js";
import { orError } from "../../sql/queries/sql-error.js";
import { Connection } from "../engine/connection.js";
import type { Engine } from "../engine/engine.js";
import { Draft, type View } from "../engine/views.js";
import type { Binding } from "./messages.js";

/** A connection reads the statistics of another's ANALYZE only with the schema, so none is shared for longer. */
const LIFE_MS = 60_000;

export class Connections {
  readonly #engine: Engine;
  readonly #isInPlace: boolean;
  /** No stream is bound to this connection, and no task is using it. Tasks run one at a time, so one is enough. */
  #spare: Connection | null = null;
  /** The newest connection was opened at this time, from which the age of the spare one is counted. */
  #openedAt = 0;
  /** A stream keeps its connection here for as long as that has an open transaction or temporary objects. */
  readonly #bound = new Map<number, Connection>();
  /** These connections have seen a commit of the present draft. They are closed if it is settled as not applied. */
  readonly #sawDraft = new Set<Connection>();

  constructor(engine: Engine, isInPlace: boolean) {
    this.#engine = engine;
    this.#isInPlace = isInPlace;
  }

  /** With `wantsFresh`, a stream that is not bound gets a connection that has run nothing. */
  take(stream: number, view: View, now: number, wantsFresh: boolean): Connection {
    const mayUse = (connection: Connection): boolean =>
      view instanceof Draft || !this.#sawDraft.has(connection);
    const bound = this.#bound.get(stream);
    if (bound !== undefined) {
      assert(mayUse(bound), "a stream waits until its draft is settled");
      return bound;
    }
    const spare = this.#spare;
    this.#spare = null;
    if (spare !== null && !wantsFresh && mayUse(spare) && now < this.#openedAt + LIFE_MS) return spare;
    if (spare !== null) this.#close(spare);
    this.#openedAt = now;
    return new Connection(this.#engine, view, this.#isInPlace);
  }

  giveBack(stream: number, connection: Connection): Binding {
    const { view } = connection.file;
    if (view instanceof Draft && view.commits > 0) this.#sawDraft.add(connection);
    const binding = bindingOf(connection);
    if (view instanceof Draft && binding !== "transaction" && !connection.isReusable)
      view.hasLeftState = true;
    this.#bound.delete(stream);
    if (binding === "transaction" || binding === "temporary") this.#bound.set(stream, connection);
    else if (binding === "none" && connection.isReusable && this.#spare === null) this.#spare = connection;
    else this.#close(connection);
    return binding;
  }

  settle(draft: Draft, isApplied: boolean): void {
    for (const connection of this.#bound.values())
      assert(connection.handle.isAutocommit, "no transaction outlives its draft");
    for (const connection of this.#sawDraft) {
      if (!isApplied) this.#close(connection);
      else if (connection.file.cachedState === draft.state) connection.file.cachedState = draft.id;
    }
    this.#sawDraft.clear();
  }

  drop(stream: number): void {
    const connection = this.#bound.get(stream);
    if (connection !== undefined) this.#close(connection);
  }

  #close(connection: Connection): void {
    if (this.#spare === connection) this.#spare = null;
    for (const [stream, bound] of this.#bound) if (bound === connection) this.#bound.delete(stream);
    this.#sawDraft.delete(connection);
    connection.close();
  }
}

function bindingOf(connection: Connection): Binding {
  if (connection.handle.isBroken) return "lost";
  if (!connection.handle.isAutocommit) return "transaction";
  // If the question fails, keeping the connection does no harm.
  return orError(() => connection.hasTemporaryObjects()) === false ? "none" : "temporary";
}
