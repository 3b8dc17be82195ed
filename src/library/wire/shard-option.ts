// What every replica knows about the option `shards` of a node, so that one with a wrong value is refused before it
// takes a place in a cluster or changes a data directory (H13). The token says whether a cluster has shards.
import { sha256 } from "../../base/sha256.js";
import { encodeUtf8 } from "../../base/utf8.js";
import { decodeGenesis, restoredToken, toHex } from "../../paxos/cluster/genesis.js";

export const MOST_SHARDS = 64;
export const CORRECT_SHARDS = "correct it, or restore a backup into a new cluster to change the number";
/** A released format. */
const WITH_SHARDS = ", with shards";

/** What a cluster has, or what a replica was started with. */
export interface ShardOption {
  readonly token: string;
  /** How many, if the token says that there are shards. Release 0.4.0 does not tell, and neither does a genesis. */
  readonly shards?: number | undefined;
}

export function tokenWithShards(token: string): string {
  return token + WITH_SHARDS;
}

/** The token as the program has given it. */
export function plainToken(token: string): string {
  return token.endsWith(WITH_SHARDS) ? token.slice(0, -WITH_SHARDS.length) : token;
}

/** Of the cluster with this genesis, without the backup that it may have been restored from. */
export function tokenIn(genesis: Uint8Array): string {
  const [token = ""] = (decodeGenesis(genesis)?.token ?? "").split(restoredToken("", ""));
  return token;
}

/** What `theirs` has and `own` does not, as the end of a sentence such as "the cluster has ..."; null if they agree. */
export function shardsDifference(theirs: ShardOption, own: ShardOption): string | null {
  const haveShards = theirs.token.endsWith(WITH_SHARDS);
  const what = haveShards ? `${theirs.shards ?? "several"} shards` : "one shard";
  if (!own.token.endsWith(WITH_SHARDS))
    return haveShards ? `${what}, but the option shards of createNode is not set here` : null;
  const isSame = haveShards && (theirs.shards === undefined || theirs.shards === own.shards);
  return isSame ? null : `${what}, but the option shards is ${own.shards}`;
}

/** What identifies a backup with the checksum `sum` once it is split into this many shards. A released format. */
export function sumWithShards(sum: string, shards: number): string {
  return shards === 1 ? sum : toHex(sha256(encodeUtf8(`${sum}/${shards}`)));
}

/** With how many shards the backup `sum` was restored as `restoredSum`; undefined if that is another backup. */
export function shardsRestored(restoredSum: string, sum: string): number | undefined {
  const numbers = Array.from({ length: MOST_SHARDS }, (_, i) => i + 1);
  return numbers.find((shards) => sumWithShards(sum, shards) === restoredSum);
}
