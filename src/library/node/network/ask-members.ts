// Asks a member of a cluster which place it has reserved for a new member: at its peer port, or over the network
// of a program. See `wire/newcomer.ts`.

import { connect, type Socket } from "node:net";
import { type HostPort, parseHostPort } from "../../../base/host-port.js";
import { clearTimeout, setImmediate, setTimeout } from "../../../runtime/timers.js";
import { CertificateError } from "../../../transport/tls/certificate-error.js";
import { isOfTls } from "../../../transport/tls/handshake-fault.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import type { ReplicaNetwork } from "../../replica/custom/network.js";
import { type Ask, PATIENCE_MS } from "../../replica/startup/paced-asking.js";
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

const NOT_A_MEMBER = "it is not a peer port of this release";
/** Parsing the certificates again for each inquiry would cost as much as its handshake. */
const dialers = new WeakMap<PeerTls, Promise<SecureLinks>>();

/** Asking rejects with a `CertificateError` if the files of `tls` cannot be used. */
export function askOverTcp(given: PeerTls | Promise<PeerTls> | undefined): Ask {
  return async (address, inquiry, signal) => {
    const place = parseHostPort(address);
    // The roster has no address for a member that has not told it yet.
    if (place === null) return { silence: "it is not host:port" };
    const tls = await given;
    if (tls !== undefined && !dialers.has(tls)) dialers.set(tls, openDialer(tls));
    return askAt(place, inquiry, tls === undefined ? null : await dialers.get(tls)!, signal);
  };
}

/** For those who ask again: the files may just be being replaced. The network reports it if they do not fit. */
export function certificateSilence(error: unknown): Reply {
  if (error instanceof CertificateError) return { silence: error.message };
  throw error;
}

/** What it would report is reported by the network, which uses the same files. */
async function openDialer(tls: PeerTls): Promise<SecureLinks> {
  try {
    const secure = await SecureLinks.open({ tls, handshakeMs: PATIENCE_MS, tell() {}, onConnection() {} });
    // Outgoing connections need none of its timers.
    secure.close();
    return secure;
  } catch (error) {
    dialers.delete(tls);
    throw error;
  }
}

/** The network has the method `ask`. */
export function askOver(network: ReplicaNetwork): Ask {
  return (member, inquiry, signal) =>
    firstReply("no answer", signal, (end) => {
      network.ask!(member, encodeInquiry(inquiry)).then(
        (answer) => end(replyIn(payloadIn(answer, MAX_ANSWER_BYTES)) ?? { silence: "the answer is damaged" }),
        (error: unknown) => end({ silence: error instanceof Error ? error.message : String(error) }),
      );
    });
}

/** `secure`: null without TLS. */
async function askAt(
  address: HostPort,
  inquiry: Inquiry,
  secure: SecureLinks | null,
  signal: AbortSignal,
): Promise<Reply> {
  let socket: Socket | undefined;
  const reply = await firstReply("ETIMEDOUT", signal, (end) => {
    const begin = (fault: string | null = null) => {
      if (fault === null) socket?.write(encodeInquiry(inquiry));
      else end({ silence: fault });
    };
    const parser = new FrameParser(MAX_ANSWER_BYTES);
    let greeting: Pick<Reply, "sender"> = {};
    const options = { ...address, lookup: lookUpPeer };
    socket = secure?.connect(0, options, begin) ?? connect(options, begin);
    limitConnecting(socket, () => end({ silence: "ETIMEDOUT" }));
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
  return isPlain ? askAt(address, inquiry, null, signal) : reply;
}

/** A slow process gets as long as it needs, but a machine that is not there does not. */
function limitConnecting(socket: Socket, giveUp: () => void): void {
  // If this process is the slow one, the news of the connection comes after the timer, in the same turn.
  const timer = setTimeout(() => setImmediate(() => socket.connecting && giveUp()), PATIENCE_MS);
  socket.once("close", () => clearTimeout(timer));
  // Otherwise nothing would show that the machine has rebooted meanwhile.
  socket.once("connect", () => socket.setKeepAlive(true, PATIENCE_MS));
}

/** Resolves with the first reply that `ask` gives, or with `silence` at the signal. */
function firstReply(
  silence: string,
  signal: AbortSignal,
  ask: (end: (reply: Reply) => void) => void,
): Promise<Reply> {
  let giveUp: () => void;
  return new Promise<Reply>((resolve) => {
    giveUp = () => resolve({ silence });
    signal.addEventListener("abort", giveUp);
    if (signal.aborted) giveUp();
    else ask(resolve);
  }).finally(() => signal.removeEventListener("abort", giveUp));
}

/** Null if more has to come: every connection begins with a hello. */
function replyIn(payload: Uint8Array | null): Reply | null {
  if (payload === null || payload[0] === FRAME_KINDS.hello) return null;
  if (payload[0] === FRAME_KINDS.refusal) return { refusal: decodeRefusal(payload) };
  return (payload[0] === FRAME_KINDS.answer ? decodeAnswer(payload) : null) ?? { silence: NOT_A_MEMBER };
}
