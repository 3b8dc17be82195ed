// Three supervisors on this machine, whose command is the benchmark's application.
import { chmodSync } from "node:fs";
import { Agent, get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { type Running, startSynod } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";

export const APPLICATION = fileURLToPath(new URL("application.js", import.meta.url));
export const IDS = [1, 2, 3];
/** The ports that they use, counted from the first. */
export const PORTS = [0, 30, ...IDS.flatMap((id) => [id, 10 + id, 20 + id, 30 + id])];
export const TOKEN = "a".repeat(32);
const agent = new Agent({ keepAlive: true });

export class Supervisors {
  readonly #folder = scratchFolder();
  readonly #base: number;
  readonly running = new Map<number, Running>();

  constructor(base: number) {
    this.#base = base;
    chmodSync(this.#folder, 0o755);
  }

  volume(id: number): string {
    return join(this.#folder, `volume${id}`);
  }

  /** Where PostgreSQL is to listen, and where the supervisor `id` forwards to that. */
  postgresPorts(id: number): { readonly own: number; readonly forwarded: number } {
    return { own: this.#base + 30, forwarded: this.#base + 30 + id };
  }

  forwarded(id: number): number {
    return this.#base + 10 + id;
  }

  admin(id: number, path: string, method = "GET"): Promise<Response> {
    return fetch(`http://127.0.0.1:${this.#base + 20 + id}${path}`, {
      method,
      headers: { authorization: `Bearer ${TOKEN}` },
    });
  }

  start(id: number): void {
    const base = this.#base;
    const volume = this.volume(id);
    const postgres = this.postgresPorts(id);
    const env = {
      SYNOD_PEER_SECRET: TOKEN,
      SYNOD_ADMIN_TOKEN: TOKEN,
      SYNOD_CLUSTER_SIZE: "3",
      SYNOD_DISCOVER: IDS.map((each) => `127.0.0.1:${base + each}`).join(),
      SYNOD_LISTEN_PEER_URLS: `https://127.0.0.1:${base + id}`,
      SYNOD_LISTEN_ADMIN_URLS: `http://127.0.0.1:${base + 20 + id}`,
      SYNOD_FORWARD: `127.0.0.1:${this.forwarded(id)}=127.0.0.1:${base},127.0.0.1:${postgres.forwarded}=127.0.0.1:${postgres.own}`,
    };
    const flags = ["--name", `r${id}`, "--volume", volume, "--data-dir", join(this.#folder, `data${id}`)];
    const command = [process.execPath, APPLICATION, volume, String(base), String(id), "NORMAL"];
    this.running.set(id, startSynod(["run", ...flags, "--", ...command], { env }));
  }

  /** Resolves with the owner, once all are ready. */
  async settle(): Promise<number> {
    for (const id of IDS)
      await until(() =>
        this.admin(id, "/readyz").then(
          ({ ok }) => ok,
          () => false,
        ),
      );
    return Number(await ask(this.forwarded(1), "/insert"));
  }
}

export function ask(port: number, path: string): Promise<string> {
  return new Promise((resolve, reject) =>
    get({ host: "127.0.0.1", port, path, agent }, (response) => resolve(text(response))).on("error", reject),
  );
}

export async function seconds(work: () => Promise<unknown>): Promise<number> {
  const since = performance.now();
  await work();
  return (performance.now() - since) / 1000;
}
