// `Maintenance.Downgrade`. Targets are validated as in etcd, for tools that ask, but no downgrade can be started.
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  DowngradeRequest_DowngradeAction as Action,
  type DowngradeRequest,
} from "../../../transport/proto/gen/rpc.js";

/** A semantic version, whose patch may be left out. */
const VERSION = /^(\d+)\.(\d+)(?:\.\d+(?:[-+][\dA-Za-z.+-]*)?)?$/;

/** Returns the cluster's version as the response has it, without the patch. Throws `GrpcError`. */
export function answerDowngrade({ action, version }: DowngradeRequest, clusterVersion: string): string {
  const [major, minor] = numbersOf(clusterVersion);
  if (action === Action.ENABLE) {
    throw new GrpcError(
      GrpcCode.failedPrecondition,
      "etcdserver: Synod has no downgrade; to go back to an earlier release, restore a snapshot that it has saved",
    );
  }
  if (action === Action.VALIDATE) {
    const [targetMajor, targetMinor] = numbersOf(version);
    if (targetMajor !== major || targetMinor !== minor - 1) {
      throw new GrpcError(GrpcCode.invalidArgument, "etcdserver: invalid downgrade target version");
    }
  } else if (action !== Action.CANCEL) throw new GrpcError(GrpcCode.unknown, "etcdserver: unknown method");
  return `${major}.${minor}`;
}

function numbersOf(version: string): [major: number, minor: number] {
  const found = VERSION.exec(version);
  if (found !== null) return [Number(found[1]), Number(found[2])];
  throw new GrpcError(GrpcCode.invalidArgument, "etcdserver: wrong downgrade target version format");
}
