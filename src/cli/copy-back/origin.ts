// Warns, before anything is copied, if the backup is not of the cluster that gets its rows or keys.
import { text } from "node:stream/consumers";
import { messageOf } from "../../base/thrown.js";
import { marksOfBackup } from "../../library/node/backup/origin.js";
import type { Reading } from "../../library/node/backup/places.js";
import { sendRequest } from "../../library/node/network/http-request.js";
import { withBackupAt } from "../../library/node/rewind/source.js";
import { BadBackup } from "../../library/replica/snapshots/bad-backup.js";
import { ORIGIN_PATH } from "../../sql/hrana/extensions.js";
import { GrpcCode, GrpcError } from "../../transport/grpc/codes.js";
import { OriginDefinition } from "../../transport/proto/gen/origin.js";
import { type Connection, fail } from "../etcd/client/connection.js";
import { CommandFailed } from "../failures.js";
import type { Access } from "../sql/shell/run-shell.js";

const TIMEOUT_MS = 10_000;

/** Null if both have a member in common. Either list is empty if its side does not tell. */
export function originWarning(ofBackup: readonly string[], ofCluster: readonly string[]): string | null {
  if (ofBackup.some((mark) => ofCluster.includes(mark))) return null;
  if (ofBackup.length > 0 && ofCluster.length > 0)
    return (
      "Warning: the backup is of another cluster. Check the backup and the address, " +
      "unless this cluster has been restored since, or all its members were replaced."
    );
  const silent = ofBackup.length === 0 ? "the file" : "the server, or a proxy in front of it,";
  return `Warning: the backup may be of another cluster, because ${silent} does not tell. Check the backup and the address.`;
}

export async function marksInFile(file: string, reading: Reading): Promise<string[]> {
  try {
    return await withBackupAt(file, reading, async ({ meta }) => marksOfBackup(meta));
  } catch (error) {
    // An SQLite file or a snapshot of etcd. The copy itself reports a damaged backup.
    if (error instanceof BadBackup) return [];
    throw error;
  }
}

export async function marksOfDatabase(base: string, { token, ca }: Access): Promise<string[]> {
  try {
    const response = await sendRequest(new URL(`${base.replace(/\/$/, "")}${ORIGIN_PATH}`), {
      method: "GET",
      headers: { authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(TIMEOUT_MS),
      ca,
      connectMs: TIMEOUT_MS,
    });
    const body = await text(response);
    const isAnswer = response.statusCode === 200 && response.headers["content-type"] === "application/json";
    return isAnswer ? (JSON.parse(body).marks ?? []) : [];
  } catch (error) {
    throw new CommandFailed(`the database does not say which cluster it is (${messageOf(error)}): try again`);
  }
}

export async function marksOfServer({ calls }: Connection): Promise<string[]> {
  try {
    const method = OriginDefinition.methods.get;
    return (await calls.repeatable(OriginDefinition, method, {}, { needsLeader: false })).marks;
  } catch (error) {
    const answer = [error, (error as Error).cause].find((each) => each instanceof GrpcError);
    // Releases before 0.8.0 lack the service, and so does etcd.
    return answer?.code === GrpcCode.unimplemented ? [] : fail(error);
  }
}
