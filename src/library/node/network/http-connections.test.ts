// A full HTTP port, with and without TLS.
import assert from "node:assert/strict";
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { test } from "node:test";
import { connect as connectTls } from "node:tls";
import { until } from "../../../../test/support/until.js";
import { CertificateFolder } from "../../../transport/tls/certificates-for-tests.js";
import { HttpConnections } from "./http-connections.js";
import { httpServerOf } from "./http-server.js";

const get = (path: string): string => `GET ${path} HTTP/1.1\r\nhost: x\r\n\r\n`;

for (const isSecure of [false, true])
  test(`port full${isSecure ? ", with TLS" : ""}: the longest idle connection is told to leave, and runs nothing more`, async (t) => {
    const folder = isSecure ? await CertificateFolder.make(t) : undefined;
    const server = httpServerOf("test", await folder?.issue());
    const served: string[] = [];
    const open: ServerResponse[] = [];
    const connections = new HttpConnections(
      server,
      ({ url }, response) => {
        served.push(url!);
        if (url === "/open") open.push(response);
        else response.end();
      },
      () => 3,
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port, allowHalfOpen: true };
    const heard = new Map<Socket, string>();
    t.after(() => {
      for (const socket of heard.keys()) socket.destroy();
      return connections.close();
    });
    const ask = async (path: string): Promise<Socket> => {
      const socket = folder ? connectTls({ ...address, ca: folder.ca.cert }) : connect(address);
      heard.set(socket, "");
      socket.on("data", (text) => heard.set(socket, heard.get(socket)! + text)).write(get(path));
      const before = open.length;
      await until(() => open.length > before || heard.get(socket) !== "");
      return socket;
    };
    const isDismissed = (socket: Socket): boolean => /408.*"code":"SQLITE_BUSY"/s.test(heard.get(socket)!);

    const calling = await ask("/open");
    const older = await ask("/");
    const newer = await ask("/");
    await ask("/open");
    await until(() => isDismissed(older));
    await once(older.end(get("/late")), "close");
    assert.ok(!isDismissed(newer));
    await ask("/open");
    await until(() => isDismissed(newer));
    assert.ok(isDismissed(await ask("/late")));
    assert.equal(heard.get(calling), "");
    assert.ok(!served.includes("/late"));
  });
