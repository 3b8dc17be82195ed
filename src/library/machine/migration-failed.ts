// The error of a migration itself, as opposed to one of the replica that runs it, such as a full disk.
import { messageOf } from "../../base/thrown.js";

export class MigrationFailed extends Error {
  constructor(version: number, cause: unknown) {
    super(`migration ${version} has failed (${messageOf(cause)}): correct it, and start again`, { cause });
  }
}
