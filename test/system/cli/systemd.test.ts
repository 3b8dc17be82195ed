// What `synod serve` reports to a service manager at the socket that NOTIFY_SOCKET names.

import assert from "node:assert/strict";
import { close, read } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import ffi from "ffi-rs";
import { Systemd } from "../../../src/cli/daemon/systemd.js";
import { PROGRAM } from "../../support/checkout.js";
import { freePorts } from "../../support/free-port.js";
import { start } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOL_SOCKET = 1;
const SO_RCVTIMEO = 20;
const { I32, U8Array } = ffi.DataType;

/** Listens at a Unix datagram socket. `next` returns the next message, or fails after a minute. */
function listenAt(name: string): { next(): Promise<string>; close(): Promise<void> } {
  ffi.open({ library: "c", path: "" });
  const c = { library: "c", retType: I32 } as const;
  const descriptor = ffi.load({
    ...c,
    funcName: "socket",
    paramsType: [I32, I32, I32],
    paramsValue: [AF_UNIX, SOCK_DGRAM, 0],
  });
  const address = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), Buffer.from(name)]);
  const bound = ffi.load({
    ...c,
    funcName: "bind",
    paramsType: [I32, U8Array, I32],
    paramsValue: [descriptor, address, address.length],
  });
  assert.equal(bound, 0);
  const minute = Buffer.from(BigInt64Array.of(60n, 0n).buffer);
  ffi.load({
    ...c,
    funcName: "setsockopt",
    paramsType: [I32, I32, I32, U8Array, I32],
    paramsValue: [descriptor, SOL_SOCKET, SO_RCVTIMEO, minute, minute.length],
  });
  return {
    async next() {
      const { bytesRead, buffer } = await promisify(read)(descriptor, Buffer.alloc(1000), 0, 1000, null);
      return buffer.toString("utf8", 0, bytesRead);
    },
    close: () => promisify(close)(descriptor),
  };
}

for (const kind of ["in a directory", "in no directory"]) {
  test(`READY=1 and STOPPING=1 arrive at a socket ${kind}`, { timeout: 120_000 }, async () => {
    const directory = scratchFolder();
    const path = join(directory, "notify");
    const isAbstract = kind === "in no directory";
    const listener = listenAt(isAbstract ? `\0${path}` : path);
    const port = await freePorts([0, 1]);
    const urls = [
      ...["--listen-client-urls", `http://127.0.0.1:${port}`],
      ...["--listen-peer-urls", `http://127.0.0.1:${port + 1}`],
    ];
    const args = [PROGRAM, "serve", "--data-dir", join(directory, "data"), ...urls];
    const server = start(process.execPath, args, { env: { NOTIFY_SOCKET: isAbstract ? `@${path}` : path } });
    assert.equal(await listener.next(), "READY=1");
    await server.line("ready");
    server.process.kill("SIGTERM");
    assert.equal(await listener.next(), "STOPPING=1");
    assert.equal(await server.ended, 0);
    await listener.close();
  });
}

test("a member that needs long to start asks systemd for more time", { timeout: 120_000 }, async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const path = join(tmpdir(), `synod-systemd-${process.pid}`);
  const listener = listenAt(`\0${path}`);
  const systemd = new Systemd(`@${path}`, assert.fail);
  for (let i = 0; i < 2; i += 1) {
    t.mock.timers.tick(15_000);
    assert.equal(await listener.next(), "EXTEND_TIMEOUT_USEC=30000000");
  }
  await systemd.ready();
  t.mock.timers.tick(60_000);
  await systemd.stopping();
  assert.deepEqual([await listener.next(), await listener.next()], ["READY=1", "STOPPING=1"]);
  await listener.close();
});

test("a socket that cannot be used causes a warning that says what to do", async () => {
  const warnings: string[] = [];
  const warn = (text: string) => warnings.push(text);
  for (const socket of ["/nowhere/notify", `/${"long".repeat(30)}`, "vsock:2:1234"]) {
    await new Systemd(socket, warn).ready();
  }
  const [missing, long, other] = warnings;
  assert.match(
    missing!,
    /^cannot send READY=1 to systemd \(connect: No such file.*\); use Type=exec in the unit file$/,
  );
  assert.match(long!, /is not a Unix socket/);
  assert.match(other!, /"vsock:2:1234", which is not a Unix socket/);
  await new Systemd(undefined, warn).ready();
  assert.equal(warnings.length, 3);
});
