// The client port of a simulated member, from the first bytes of a connection to the services.

import assert from "node:assert/strict";
import { accountCommand } from "../../src/server/kv/requests/account-orders.js";
import { ROOT } from "../../src/server/kv/state/accounts.js";
import { ErrorCode, Flag, FrameKind } from "../../src/transport/http2/codes.js";
import { FrameReader, uint31At } from "../../src/transport/http2/frame-reader.js";
import { HeaderDecoder } from "../../src/transport/http2/header-decoder.js";
import { MemberCluster, type Running } from "../../test/support/member-cluster.js";
import { until } from "../../test/support/until.js";
import { type Dice, latin1 } from "./dice.js";
import { http1Input } from "./http1-input.js";
import { http2Input } from "./http2-input.js";
import { MemorySocket, type Target } from "./target.js";

/** What the server holds for its clients. Only the connection that asks for them may be left. */
const GAUGES =
  /^(synod_(calls|streams|call_bytes|client_connections)|etcd_debugging_mvcc_watcher_total) .*/gm;
const SETTLE = { timeoutMs: 20_000 };

export const http1Target = (): Promise<Target> => clientPort(http1Input, http1Outcome);
export const http2Target = (): Promise<Target> => clientPort(http2Input, http2Outcome);

const startMember = (): Promise<Running> => new MemberCluster({ listenClientUrls: [] }).form();

async function clientPort(
  inputOf: (dice: Dice) => Buffer[],
  outcomeOf: (output: Buffer) => string,
): Promise<Target> {
  // A stranger can store nothing, so this member serves all such rounds, and what it leaks adds up.
  const secured = await startMember();
  for (const action of ["userAdd", "userGrantRole", "enable"] as const) {
    await secured.replica.propose(
      accountCommand({ action, user: ROOT, role: ROOT, secret: new Uint8Array(32) }),
    );
  }
  assert.ok(secured.store.access.accounts.isEnabled);
  let member = secured;
  const open = (): MemorySocket => new MemorySocket((socket) => member.server.accept(socket));
  const gauges = async (): Promise<string> => {
    const socket = open();
    socket.push(latin1("GET /metrics HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n"));
    await until(() => socket.writableEnded, undefined, { ...SETTLE, everyMs: 1 });
    socket.destroy();
    return socket.output.toString().match(GAUGES)!.join(", ");
  };
  const idle = await gauges();
  assert.equal(idle.split(",").length, 5, idle);
  return {
    /** With authentication on, the input is that of a stranger; with it off, it reaches every service. */
    async begin(dice) {
      member = dice.oneIn(3) ? secured : await startMember();
    },
    async connect(dice) {
      const socket = open();
      await socket.play(inputOf(dice), dice);
      // That is how the server gets rid of a connection after a bug. Errors of the parsers have a code.
      const error: NodeJS.ErrnoException | null = socket.errored;
      if (error !== null && !/^(HPE_|WS_ERR_)/.test(error.code ?? "")) throw error;
      assert.ifError(member.cluster.bugs[0]);
      return outcomeOf(socket.output);
    },
    async settle() {
      let held = "";
      const isIdle = async (): Promise<boolean> => {
        held = await gauges();
        return held === idle;
      };
      await until(isIdle, () => `all connections are closed, but the server has: ${held}`, SETTLE);
      member.cluster.check();
      if (member !== secured) await member.cluster.close();
    },
  };
}

function http1Outcome(output: Buffer): string {
  const status = /^HTTP\/1\.1 (\d)\d\d /.exec(output.toString("latin1", 0, 20))?.[1];
  assert.ok(output.length === 0 || status !== undefined, "the answer is not HTTP");
  return status === undefined ? "no answer" : `status ${status}xx`;
}

/** Also checks that the server's own frames and header blocks can be decoded. */
function http2Outcome(output: Buffer): string {
  if (output.toString("latin1", 0, 4) === "HTTP") return http1Outcome(output);
  const frames = new FrameReader();
  const headers = new HeaderDecoder(Number.POSITIVE_INFINITY);
  const outcomes = new Set<string>();
  let block = Buffer.alloc(0);
  frames.feed(output, 0);
  while (frames.next()) {
    const { kind, flags, bytes, from, to } = frames;
    if (kind === FrameKind.resetStream) {
      assert.notEqual(uint31At(bytes, from), ErrorCode.internalError, "a stream was reset because of a bug");
      outcomes.add("reset");
    }
    if (kind === FrameKind.goaway) outcomes.add("goaway");
    if (kind !== FrameKind.headers && kind !== FrameKind.continuation) continue;
    block = Buffer.concat([block, bytes.subarray(from, to)]);
    if ((flags & Flag.endHeaders) === 0) continue;
    headers.decode(block, 0, block.length);
    block = Buffer.alloc(0);
    const at = headers.fields.indexOf("grpc-status");
    outcomes.add(at >= 0 && headers.fields[at + 1] === "0" ? "call succeeded" : "answered");
  }
  return ["call succeeded", "goaway", "reset", "answered"].find((one) => outcomes.has(one)) ?? "no answer";
}
