// A planted bug: a wrong reading of one rule, as a small change of the compiled code. It names the rule that it breaks,
// but not how to find it. Its name is that of a trap (F1, docs/internals/traps.md) or a rule, or just a number (M1).

export interface Edit {
  /** The source whose compiled form is changed, such as `src/paxos/roles/proposer.ts`. */
  readonly file: string;
  /** Occurs exactly once in the compiled code, ignoring spaces at the ends of lines. */
  readonly find: string;
  readonly replace: string;
}

export interface Mutant extends Edit {
  readonly name: string;
  /** The wrong reading, in one sentence. */
  readonly what: string;
  /** Further changes, if a second check of the same rule would hide the first one. */
  readonly also?: readonly Edit[];
}
