// A member that has lost its disk starts like a new one, and its cluster refuses it. Once it was replaced, another id
// is reserved for its address. It finds that out by itself, so nobody has to start it again.
import { hostPortText } from "../../base/host-port.js";
import { sleep } from "../../client/connection/waiting.js";
import { hasMember, memberMayHaveTakenPart } from "../../library/node/directory/whose-directory.js";
import { askMembers } from "../../library/node/network/ask-members.js";
import type { Reply } from "../../library/wire/newcomer.js";
import { CertificateError } from "../../transport/tls/certificate-error.js";
import { openTls } from "./open-tls.js";
import type { ServePlan } from "./serve-plan.js";

const ASK_MS = 1000;

/** Whether this may be the first start after the loss. Then the member in the directory has certainly never voted. */
export async function mayHaveLostDisk({ dataDir, members, isExisting }: ServePlan): Promise<boolean> {
  // Otherwise it asks the others before it starts.
  if (isExisting || members.length === 1) return false;
  try {
    return !((await hasMember(dataDir)) && (await memberMayHaveTakenPart(dataDir)));
  } catch {
    // The start refuses such a directory, and says why.
    return false;
  }
}

/** The addresses at which this member can ask for a place. */
export function othersOf({ name, members, joinAt = [] }: ServePlan): string[] {
  const others = members.filter((member) => member.name !== name);
  return [...new Set([...others.flatMap(({ peerUrls }) => peerUrls.map(hostPortText)), ...joinAt])];
}

/** Resolves when the other members have reserved an id for the address of this one, unless `end` comes first. */
export async function untilReplaced(plan: ServePlan, end: AbortSignal): Promise<void> {
  const { tls, name, members } = plan;
  const own = members.find((member) => member.name === name)!;
  const others = othersOf(plan);
  const inquiry = { address: hostPortText(own.peerUrl) };
  // Most members are ready by then.
  await sleep(ASK_MS);
  const { peers } = await openTls({ ...tls, clients: null }, { info() {}, warn() {} });
  while (!end.aborted) {
    const replies = await askMembers(others, inquiry, peers).catch(noReply);
    if (replies.some((reply) => "place" in reply)) return;
    await sleep(ASK_MS);
  }
  await new Promise(() => {});
}

/** The files may just be being replaced. The network of the member reports it if they do not fit. */
function noReply(error: unknown): Reply[] {
  if (error instanceof CertificateError) return [];
  throw error;
}
