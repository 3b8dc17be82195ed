// A DNS server on loopback that has only SRV records.
import { createSocket } from "node:dgram";
import { once } from "node:events";

const HEADER_BYTES = 12;
/** The type and the class after a question's name. */
const QUESTION_END_BYTES = 4;
const SRV = 33;

export interface SrvTarget {
  readonly host: string;
  readonly port: number;
  readonly priority?: number;
}

export interface SrvServer {
  /** For a process of Node.js, so that every `Resolver` that it creates asks only this server. */
  readonly env: NodeJS.ProcessEnv;
  close(): void;
}

/** `records` are by name, such as `_etcd-client._tcp.example.test`. Other names do not exist. */
export async function startSrvServer(
  records: Readonly<Record<string, readonly SrvTarget[]>>,
): Promise<SrvServer> {
  const socket = createSocket("udp4").bind(0, "127.0.0.1");
  socket.on("message", (query, { address, port }) => {
    const labels: string[] = [];
    let at = HEADER_BYTES;
    for (; query[at] !== 0; at += 1 + query[at]!)
      labels.push(query.toString("latin1", at + 1, at + 1 + query[at]!));
    const targets = records[labels.join(".").toLowerCase()];
    const head = numbers(query.readUInt16BE(0), targets ? 0x8580 : 0x8583, 1, targets?.length ?? 0, 0, 0);
    const question = query.subarray(HEADER_BYTES, at + 1 + QUESTION_END_BYTES);
    socket.send(Buffer.concat([head, question, ...(targets ?? []).map(answerOf)]), port, address);
  });
  await once(socket, "listening");
  const preload = `import dns from "node:dns/promises"; import { syncBuiltinESMExports } from "node:module";
    dns.Resolver = class extends dns.Resolver {
      constructor(options) { super(options); this.setServers(["127.0.0.1:${socket.address().port}"]); }
    };
    syncBuiltinESMExports();`;
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preload)}` };
  return { env, close: () => socket.close() };
}

function answerOf({ host, port, priority = 0 }: SrvTarget): Buffer {
  const name = [...host.split("."), ""].map((label) =>
    Buffer.from(String.fromCharCode(label.length) + label),
  );
  const data = Buffer.concat([numbers(priority, 0, port), ...name]);
  // It begins with a pointer to the name in the question.
  return Buffer.concat([numbers(0xc000 + HEADER_BYTES, SRV, 1, 0, 0, data.length), data]);
}

function numbers(...values: number[]): Buffer {
  return Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
}
