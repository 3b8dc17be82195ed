// Gets tried transactions into the log: proposes their entry, and says if it was skipped.

import { OutcomeUnknown } from "../../../library/for-products/errors.js";
import { busy } from "../../../sql/queries/sql-error.js";
import { type Exclusion, NO_MAJORITY, WriteGate } from "../../../sql/writers/write-gate.js";
import type { TrialEffect } from "../machine/database-state.js";
import { type Entry, encodeEntry } from "../machine/entry.js";
import type { Access } from "./access.js";
import { membersWithOtherSqlite, tryOnOtherVersions } from "./mixed-versions.js";
import { AnnouncedReservation } from "./reservation.js";
import { checkRoom } from "./room.js";

/**
 * A migration blocks this process, which the others cannot tell from a machine that has lost its power. So a
 * reservation lasts as long as their writers can wait it out: this share of the busy timeout.
 */
const RESERVED_SHARE = 0.8;

export class Committer extends WriteGate {
  readonly #access: Access;

  constructor(access: Access, timeoutMs: number) {
    super(access, timeoutMs, new AnnouncedReservation(access.replica, RESERVED_SHARE * timeoutMs));
    this.#access = access;
  }

  /** Resolves with false if the entry must be tried again. Its trial has taken `costMs`. */
  propose(entry: Entry, effect: TrialEffect, costMs: number): Promise<boolean> {
    return this.proposing(entry, (exclusion) => this.#propose(entry, effect, costMs, exclusion));
  }

  async #propose(
    entry: Entry,
    { digest, roomBytes }: TrialEffect,
    costMs: number,
    exclusion: Exclusion | null,
  ): Promise<boolean> {
    // The others may skip what this replica applies, and their state may be the one that is kept.
    if (this.#access.replica.areStatesDivided) {
      if (await this.#access.doubt.untilMajority(this.deadline())) return false;
      throw busy(NO_MAJORITY);
    }
    if (roomBytes > 0) await checkRoom(this.#access.replica, roomBytes);
    const bytes = encodeEntry(entry);
    if (membersWithOtherSqlite(this.#access).length > 0)
      await tryOnOtherVersions(this.#access, bytes, digest);
    const noteUnknown = (error: unknown): never => {
      if (exclusion !== null && error instanceof OutcomeUnknown) exclusion.mayHaveWritten = true;
      throw error;
    };
    const isApplied = await this.refreshing(this.#access.replica.propose(bytes)).catch(noteUnknown);
    if (this.#access.doubt.isOpen) await this.#access.doubt.untilConfirmed().catch(noteUnknown);
    // The lock may have expired during a long trial, and would do so again.
    this.lock.expect(isApplied ? 0 : costMs);
    if (exclusion !== null && isApplied) {
      exclusion.expected = entry.base + entry.transactions.length;
      exclusion.mayHaveWritten = true;
    }
    return isApplied;
  }
}
