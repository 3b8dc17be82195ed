// Asks a member of a cluster, at its peer port, for the place of a new member. See `wire/newcomer.ts`.
import { connect, type Socket } from "node:net";
import type { HostPort } from "../../../base/host-port.js";
import { isOfTls } from "../../../transport/tls/handshake-fault.js";
import { FRAME_KINDS, FrameParser } from "../../wire/frame.js";
import { decodeRefusal } from "../../wire/handshake.js";
import {
  type Answer,
  decodeAnswer,
  encodeInquiry,
  type Inquiry,
  MAX_ANSWER_BYTES,
} from "../../wire/newcomer.js";
import type { SecureLinks } from "./secure-links.js";

/** How long to wait for the answer. */
export const ANSWER_MS = 2000;

/** `silence`: why there was no answer, such as an error code. */
export type Reply = Answer | { readonly silence: string };

/** `secure`: null without TLS. */
export async function askMember(
  address: HostPort,
  inquiry: Inquiry,
  secure: SecureLinks | null,
): Promise<Reply> {
  if (secure === null) return ask(inquiry, (begin) => plainSocket(address, begin));
  const reply = await ask(inquiry, (begin) => secure.connect(0, address, begin));
  // This member may not use TLS yet.
  const isPlain = "silence" in reply && isOfTls(reply.silence) && secure.allowsPlaintext;
  return isPlain ? ask(inquiry, (begin) => plainSocket(address, begin)) : reply;
}

function plainSocket({ host, port }: HostPort, begin: (fault: string | null) => void): Socket {
  const socket = connect({ host, port });
  socket.once("connect", () => begin(null));
  return socket;
}

/** `open` connects, and then calls `begin` with what is wrong with the other side. */
function ask(inquiry: Inquiry, open: (begin: (fault: string | null) => void) => Socket): Promise<Reply> {
  return new Promise((resolve) => {
    const end = (reply: Reply) => {
      clearTimeout(timer);
      resolve(reply);
      socket.destroy();
    };
    const timer = setTimeout(() => end({ silence: "ETIMEDOUT" }), ANSWER_MS);
    const parser = new FrameParser(MAX_ANSWER_BYTES);
    const socket = open((fault) => {
      if (fault === null) socket.write(encodeInquiry(inquiry));
      else end({ silence: fault });
    });
    socket.on("data", (chunk: Uint8Array) => {
      parser.push(chunk);
      for (let payload = parser.next(); payload !== null; payload = parser.next()) {
        const reply = replyIn(payload);
        if (reply !== null) end(reply);
      }
      if (parser.fault !== null) end({ silence: NOT_A_MEMBER });
    });
    socket.on("error", ({ code, message }: NodeJS.ErrnoException) => end({ silence: code ?? message }));
    socket.on("close", () => end({ silence: NOT_A_MEMBER }));
  });
}

const NOT_A_MEMBER = "it is not the peer port of a member with this release";

/** Null if more has to come: every connection begins with a hello. */
export function replyIn(payload: Uint8Array): Reply | null {
  if (payload[0] === FRAME_KINDS.refusal) return { refusal: decodeRefusal(payload) };
  if (payload[0] === FRAME_KINDS.answer) return decodeAnswer(payload) ?? { silence: NOT_A_MEMBER };
  return payload[0] === FRAME_KINDS.hello ? null : { silence: NOT_A_MEMBER };
}
