// Asks members of a cluster for the place of a new member, over a network of the program.
import type { ReplicaNetwork } from "../../replica/custom/network.js";
import { FrameParser } from "../../wire/frame.js";
import { encodeInquiry, type Inquiry, MAX_ANSWER_BYTES } from "../../wire/newcomer.js";
import { ANSWER_MS, type Reply, replyIn } from "./ask-member.js";

/** Asks all of them at once, and returns their replies in the same order. The network has the method `ask`. */
export function askOver(
  network: ReplicaNetwork,
  members: readonly string[],
  inquiry: Inquiry,
): Promise<Reply[]> {
  return Promise.all(members.map((member) => ask(network, member, inquiry)));
}

function ask(network: ReplicaNetwork, member: string, inquiry: Inquiry): Promise<Reply> {
  return new Promise((resolve) => {
    const end = (reply: Reply) => {
      clearTimeout(timer);
      resolve(reply);
    };
    const timer = setTimeout(() => end({ silence: "no answer" }), ANSWER_MS);
    network.ask!(member, encodeInquiry(inquiry)).then(
      (answer) => end(replyTo(answer)),
      (error: unknown) => end({ silence: error instanceof Error ? error.message : String(error) }),
    );
  });
}

function replyTo(answer: Uint8Array): Reply {
  const parser = new FrameParser(MAX_ANSWER_BYTES);
  parser.push(answer);
  const payload = parser.next();
  return (payload === null ? null : replyIn(payload)) ?? { silence: "the answer is damaged" };
}
