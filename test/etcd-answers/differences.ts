// The ways in which Synod's store deliberately answers as earlier versions of etcd did.
// docs/etcd-server/differences.md names them.
import type { TxnRequest } from "../../src/transport/proto/gen/rpc.js";

const OF_RANGE = /required revision (is a future revision|has been compacted)/;
const OF_PUT = /key not found|requested lease not found/;

/** If a transaction has both a put and a range that fail, etcd reports the first of them, and Synod the put. */
export function isPutReportedFirst(errorOfEtcd: string, errorOfSynod: string): boolean {
  return OF_RANGE.test(errorOfEtcd) && OF_PUT.test(errorOfSynod);
}

/** If a put in a transaction lacks both its key and its lease, etcd reports the lease, and Synod the key. */
export function isKeyReportedFirst(
  request: () => TxnRequest,
  errorOfEtcd: string,
  errorOfSynod: string,
): boolean {
  return (
    /requested lease not found/.test(errorOfEtcd) &&
    /key not found/.test(errorOfSynod) &&
    needsBoth(request())
  );
}

function needsBoth({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(({ requestPut: put, requestTxn: nested }) =>
    nested === undefined ? put?.ignoreValue === true && put.lease !== 0n : needsBoth(nested),
  );
}

/** With `keys_only`, etcd leaves out the leases. Both the request and the answer are JSON. */
export function withoutLeasesIfKeysOnly(request: string, answer: string): string {
  return /(k|\\u006b)eys(_o|O)nly":true/.test(request) ? answer.replace(/,"lease":"-?\d+"/g, "") : answer;
}
