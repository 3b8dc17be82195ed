// How many voters make a quorum, if not a majority. Rule: any quorum that accepts a value and any quorum that elects a
// leader share a voter. Source: Howard et al., "Flexible Paxos".

export interface QuorumSizes {
  /** How many voters must have a command on disk before it counts. As many confirm a linearizable read. */
  readonly accept: number;
  /** How many voters must promise to follow a new leader. */
  readonly prepare: number;
}

/** As users give them. */
export type GivenQuorums = { readonly [Phase in keyof QuorumSizes]?: number | undefined };

/** `majority`: as many as needed, however many voters there are. */
export type QuorumRule = "majority" | QuorumSizes;

export function majoritySizes(voters: number): QuorumSizes {
  const majority = Math.floor(voters / 2) + 1;
  return { accept: majority, prepare: majority };
}

export function isMajority(voters: number, { accept, prepare }: QuorumSizes): boolean {
  const majority = majoritySizes(voters);
  return accept === majority.accept && prepare === majority.prepare;
}

/** The rule for `voters` voters. A size that is not given is as small as the other one allows. */
export function ruleOf(voters: number, given: GivenQuorums): QuorumRule {
  const { accept, prepare } = given;
  if (accept === undefined && prepare === undefined) return "majority";
  const sizes = {
    accept: accept ?? voters + 1 - prepare!,
    prepare: prepare ?? voters + 1 - accept!,
  };
  return isMajority(voters, sizes) ? "majority" : sizes;
}

/** What is wrong with the sizes, as a sentence without its full stop; null if nothing is. */
export function sizesRefusal(voters: number, { accept, prepare }: QuorumSizes): string | null {
  for (const size of [accept, prepare]) {
    if (!Number.isInteger(size) || size < 1 || size > voters) {
      return `a quorum of ${voters} voters has 1 to ${voters} of them, not ${size}`;
    }
  }
  if (accept + prepare > voters) return null;
  return (
    `quorums of ${accept} to accept and ${prepare} to prepare may have no voter in common, so commands could be lost: ` +
    `with ${voters} voters, the sizes must add up to at least ${voters + 1}`
  );
}

/** The sizes after the number of voters has changed: commands need as many votes as before, and majorities stay so. */
export function sizesAfter(before: QuorumSizes, votersBefore: number, voters: number): QuorumSizes {
  if (isMajority(votersBefore, before)) return majoritySizes(voters);
  const accept = Math.min(before.accept, voters);
  return { accept, prepare: voters + 1 - accept };
}
