// The program that a careless developer keeps editing: a ledger that takes a fee from each deposit. The fee is a
// constant outside the command, and no release raises `version`.
import { jsonMachine, type ReplicaOf } from "../../src/index.js";

export interface Entry {
  readonly cents: number;
  readonly at: number;
  readonly token: number;
}

/** By the number of the deposit. */
export type Entries = ReadonlyMap<number, Entry>;

const DEPOSIT_CENTS = 100;

export function ledgerWith(fee: number) {
  return jsonMachine({
    initial: { entries: new Map<number, Entry>() },
    commands: {
      deposit({ entries }, number: number, { now, random }) {
        const entry = { cents: DEPOSIT_CENTS - fee, at: now, token: random() };
        entries.set(number, entry);
        return entry;
      },
    },
    queries: { entries: (state) => state.entries },
  });
}

export type Ledger = ReplicaOf<ReturnType<typeof ledgerWith>>;
