// A replica that the test plays by hand, frame by frame, against a TcpNetwork.
import { connect, type Socket } from "node:net";
import { identityOf } from "../../src/library/replica/network-contract.js";
import { FRAME_KINDS, FrameParser, MAX_FRAME_BYTES } from "../../src/library/wire/frame.js";
import { decodeRefusal, encodeHello, type Hello } from "../../src/library/wire/handshake.js";
import { frameOf } from "../../src/library/wire/message-codec.js";
import type { PeerMessage } from "../../src/library/wire/peer-message.js";
import type { ReplicaId } from "../../src/paxos/terms/ballot.js";

export class RawPeer {
  readonly socket: Socket;
  /** Received payloads, beginning with the kind byte. */
  readonly payloads: Uint8Array[];
  isClosed: boolean;

  constructor(port: number) {
    this.payloads = [];
    this.isClosed = false;
    const parser = new FrameParser(MAX_FRAME_BYTES);
    this.socket = connect({ host: "127.0.0.1", port, noDelay: true });
    this.socket.on("data", (chunk: Buffer) => {
      parser.push(chunk);
      for (let payload = parser.next(); payload !== null; payload = parser.next())
        this.payloads.push(payload);
    });
    this.socket.on("error", () => this.socket.destroy());
    this.socket.on("close", () => {
      this.isClosed = true;
    });
  }

  hello(replica: ReplicaId, changed: Partial<Hello> = {}): this {
    return this.write(encodeHello({ ...identityOf(replica), to: 1, ...changed }));
  }

  write(bytes: Uint8Array | string): this {
    this.socket.write(bytes);
    return this;
  }

  message(message: PeerMessage): this {
    return this.write(frameOf(message));
  }

  has(kind: keyof typeof FRAME_KINDS): boolean {
    return this.payload(kind) !== undefined;
  }

  payload(kind: keyof typeof FRAME_KINDS): Uint8Array | undefined {
    return this.payloads.find((payload) => payload[0] === FRAME_KINDS[kind]);
  }

  get refusal(): string {
    const payload = this.payload("refusal");
    return payload === undefined ? "" : decodeRefusal(payload);
  }
}
