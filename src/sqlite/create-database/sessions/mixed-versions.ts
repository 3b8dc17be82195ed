// During an upgrade of Node.js, replicas have different versions of SQLite. Rule: an entry is proposed only if it gives
// the same rows with each version that can be asked. Otherwise new syntax would stop the replicas that lack it, and a
// new query plan could give them other rows.
import { decodeUtf8, encodeUtf8 } from "../../../base/utf8.js";
import { isBusy } from "../../../library/for-products/errors.js";
import { refused } from "../../../sql/queries/sql-error.js";
import { SqlTopic } from "../../../sql/writers/topics.js";
import { decodeEntry } from "../machine/entry.js";
import type { Access } from "./access.js";

/** The digest after the entry, words for how its trial has differed, or null if the entry would be skipped. */
type Verdict = number | string | null;

export function answerTrials(access: Access): void {
  access.replica.answerQuestions(async (question) => {
    const entry = decodeEntry(question);
    if (access.commits < entry.base) await access.catchUp();
    const verdict: Verdict = await access.use(entry, (state) =>
      state.commits === entry.base ? state.tryEntry(entry) : null,
    );
    return encodeUtf8(JSON.stringify(verdict));
  }, SqlTopic.trial);
}

/** The members that have another SQLite than this replica, or have not said yet which one. */
export function membersWithOtherSqlite({
  replica,
}: Access): { readonly id: number; readonly engine?: string | undefined }[] {
  return (replica.roster?.members ?? []).filter(
    ({ id, engine, goal, isWitness }) =>
      id !== replica.options.id && engine !== replica.engine && goal !== "gone" && !isWitness,
  );
}

/** Throws if one of them gets another `digest`. One that does not answer finds out when it applies the entry. */
export async function tryOnOtherVersions(access: Access, entry: Uint8Array, digest: number): Promise<void> {
  const { connected } = access.replica.status();
  const tried = new Set<string>();
  for (const { id, engine } of membersWithOtherSqlite(access)) {
    if ((engine !== undefined && tried.has(engine)) || !connected.includes(id)) continue;
    const verdict = await verdictOf(access, id, entry);
    if (verdict === null) continue;
    if (engine !== undefined) tried.add(engine);
    if (verdict === digest) continue;
    const what = typeof verdict === "string" ? verdict : "writes other rows";
    throw refused(
      `this transaction ${what} on replica ${id}, which has ${engine ?? "another SQLite"}: first run the same Node.js or driver on all replicas`,
    );
  }
  if (tried.size === 0 && membersWithOtherSqlite(access).some(({ engine }) => engine !== undefined))
    await tryOnSameVersion(access, entry, connected);
}

/** While versions are mixed, replicas stop at an entry that fails, so it must not rest on a damaged row here. */
async function tryOnSameVersion(
  access: Access,
  entry: Uint8Array,
  connected: readonly number[],
): Promise<void> {
  const { replica } = access;
  let failure: string | null = null;
  for (const { id, engine, isWitness } of replica.roster?.members ?? []) {
    if (id === replica.options.id || engine !== replica.engine || isWitness || !connected.includes(id))
      continue;
    const verdict = await verdictOf(access, id, entry);
    if (typeof verdict === "number") return;
    if (verdict !== null) failure = `${verdict} on replica ${id}`;
  }
  if (failure !== null)
    throw refused(
      `this transaction ${failure}, unlike here, so one of the two has a damaged database: compare their rows, and call keepState`,
    );
}

async function verdictOf({ replica }: Access, member: number, entry: Uint8Array): Promise<Verdict> {
  try {
    return JSON.parse(decodeUtf8(await replica.askMember(member, SqlTopic.trial, entry))!) as Verdict;
  } catch (error) {
    if (!isBusy(error)) throw error;
    return null;
  }
}
