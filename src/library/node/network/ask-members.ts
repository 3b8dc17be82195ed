// Asks members of a cluster which place they have reserved for a new member: at their peer ports, or over the network
// of a program. All are asked at once, and their replies come in the same order. See `wire/newcomer.ts`.
import { connect, type Socket } from "node:net";
import { type HostPort, parseHostPort } from "../../../base/host-port.js";
import { isOfTls } from "../../../transport/tls/handshake-fault.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import type { ReplicaNetwork } from "../../replica/custom/network.js";
import { FRAME_KINDS, FrameParser, payloadIn } from "../../wire/frame.js";
import { decodeHello, decodeRefusal } from "../../wire/handshake.js";
import {
  decodeAnswer,
  encodeInquiry,
  type Inquiry,
  MAX_ANSWER_BYTES,
  type Reply,
} from "../../wire/newcomer.js";
import { lookUpPeer } from "./peer-names.js";
import { SecureLinks } from "./secure-links.js";

/** How long to wait for the answer. */
const ANSWER_MS = 2000;
const NOT_A_MEMBER = "it is not the peer port of a member with this release";
/** Parsing the certificates again for each inquiry would cost as much as its handshake. */
const dialers = new WeakMap<PeerTls, SecureLinks>();

/** `members` are given as `host:port`. Rejects with a `CertificateError`. `stopped` ends the waiting. */
export async function askMembers(
  members: readonly string[],
  inquiry: Inquiry,
  tls: PeerTls | undefined,
  stopped?: Promise<void>,
): Promise<Reply[]> {
  const secure = tls === undefined ? null : (dialers.get(tls) ?? (await openDialer(tls)));
  return Promise.all(members.map((member) => askAt(parseHostPort(member)!, inquiry, secure, stopped)));
}

/** What it would report is reported by the network, which uses the same files. */
async function openDialer(tls: PeerTls): Promise<SecureLinks> {
  const secure = await SecureLinks.open({ tls, handshakeMs: ANSWER_MS, tell() {}, onConnection() {} });
  // Outgoing connections need none of its timers.
  secure.close();
  dialers.set(tls, secure);
  return secure;
}

/** The network has the method `ask`. */
export function askOver(
  network: ReplicaNetwork,
  members: readonly string[],
  inquiry: Inquiry,
  stopped?: Promise<void>,
): Promise<Reply[]> {
  const ask = (member: string) =>
    inTime("no answer", stopped, (end) => {
      network.ask!(member, encodeInquiry(inquiry)).then(
        (answer) => end(replyIn(payloadIn(answer, MAX_ANSWER_BYTES)) ?? { silence: "the answer is damaged" }),
        (error: unknown) => end({ silence: error instanceof Error ? error.message : String(error) }),
      );
    });
  return Promise.all(members.map(ask));
}

/** `secure`: null without TLS. */
async function askAt(
  address: HostPort,
  inquiry: Inquiry,
  secure: SecureLinks | null,
  stopped?: Promise<void>,
): Promise<Reply> {
  let socket: Socket | undefined;
  const reply = await inTime("ETIMEDOUT", stopped, (end) => {
    const begin = (fault: string | null = null) => {
      if (fault === null) socket?.write(encodeInquiry(inquiry));
      else end({ silence: fault });
    };
    const parser = new FrameParser(MAX_ANSWER_BYTES);
    let greeting: Pick<Reply, "sender"> = {};
    const options = { ...address, lookup: lookUpPeer };
    socket = secure?.connect(0, options, begin) ?? connect(options, begin);
    socket.on("data", (chunk: Uint8Array) => {
      parser.push(chunk);
      for (let payload = parser.next(); payload !== null; payload = parser.next()) {
        const reply = replyIn(payload);
        if (reply !== null) end({ ...reply, ...greeting });
        const first = decodeHello(payload);
        if (first.kind === "hello" && inquiry.discovery !== undefined) greeting = { sender: first.hello };
      }
      if (parser.fault !== null) end({ silence: NOT_A_MEMBER });
    });
    socket.on("error", ({ code, message }: NodeJS.ErrnoException) => end({ silence: code ?? message }));
    socket.on("close", () => end({ silence: NOT_A_MEMBER }));
  });
  socket?.destroy();
  // This member may not use TLS yet.
  const isPlain = secure?.allowsPlaintext === true && "silence" in reply && isOfTls(reply.silence);
  return isPlain ? askAt(address, inquiry, null, stopped) : reply;
}

/** Resolves with the first reply that `ask` gives, or with `silence` if that takes too long. */
function inTime(
  silence: string,
  stopped: Promise<void> | undefined,
  ask: (end: (reply: Reply) => void) => void,
): Promise<Reply> {
  let timer: NodeJS.Timeout;
  return new Promise<Reply>((resolve) => {
    timer = setTimeout(() => resolve({ silence }), ANSWER_MS);
    void stopped?.then(() => resolve({ silence }));
    ask(resolve);
  }).finally(() => clearTimeout(timer));
}

/** Null if more has to come: every connection begins with a hello. */
function replyIn(payload: Uint8Array | null): Reply | null {
  if (payload === null || payload[0] === FRAME_KINDS.hello) return null;
  if (payload[0] === FRAME_KINDS.refusal) return { refusal: decodeRefusal(payload) };
  return (payload[0] === FRAME_KINDS.answer ? decodeAnswer(payload) : null) ?? { silence: NOT_A_MEMBER };
}
