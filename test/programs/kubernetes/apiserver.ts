// A real kube-apiserver on a free loopback port, and two ways to use it: plain requests and kubectl.
// Both programs come from the folder that the variable `TEST_KUBERNETES_DIR` names, or from PATH.
import assert from "node:assert/strict";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { makeAuthority } from "../../../src/transport/tls/certificates-for-tests.js";
import { freePort } from "../../support/free-port.js";
import { type Running, run, start } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { until } from "../../support/until.js";
import { findProgram } from "../find-program.js";

const READY_WITHIN_MS = 300_000;

export interface Reply {
  readonly status: number;
  readonly body: string;
}

export function findKubernetes(name: "kube-apiserver" | "kube-controller-manager" | "kubectl"): string {
  const advice = "install conda-forge's kubernetes-server and kubernetes-client, or set TEST_KUBERNETES_DIR";
  return findProgram(name, advice, [process.env.TEST_KUBERNETES_DIR]);
}

export class Apiserver {
  readonly url: string;
  readonly running: Running;
  readonly #folder: string;
  readonly #token: string;
  readonly #agent: Agent;

  private constructor(url: string, running: Running, folder: string, token: string, ca: string) {
    this.url = url;
    this.running = running;
    this.#folder = folder;
    this.#token = token;
    this.#agent = new Agent({ keepAlive: true, ca });
  }

  /** Starts one on the store at `storeUrls`, with further `flags`, and waits until it is ready. */
  static async start(storeUrls: readonly string[], flags: readonly string[] = []): Promise<Apiserver> {
    const folder = scratchFolder();
    const port = await freePort();
    const token = randomUUID();
    const url = `https://127.0.0.1:${port}`;
    const { cert, key } = await makeAuthority("apiserver", { hosts: ["127.0.0.1"], usages: ["server"] });
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const accountKey = privateKey.export({ type: "sec1", format: "pem" });
    const files = { cert, key, accountKey, tokens: `${token},admin,admin,system:masters\n` };
    for (const [name, content] of Object.entries(files)) await writeFile(join(folder, name), content);

    const args = [
      `--etcd-servers=${storeUrls.join(",")}`,
      ...[
        "--bind-address=127.0.0.1",
        `--secure-port=${port}`,
        "--tls-cert-file=cert",
        "--tls-private-key-file=key",
      ],
      // It cannot publish a loopback address as the endpoint of its service.
      ...["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"],
      ...["--token-auth-file=tokens", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.0.0.0/24"],
      `--service-account-issuer=${url}`,
      ...["--service-account-key-file=accountKey", "--service-account-signing-key-file=accountKey"],
    ];
    const running = start(findKubernetes("kube-apiserver"), [...args, ...flags], { cwd: folder });
    const server = new Apiserver(url, running, folder, token, cert);
    try {
      await server.ready();
      return server;
    } catch (error) {
      await server.stop();
      throw error;
    }
  }

  /** Waits until `/readyz` passes, which includes a check of the store. */
  async ready(): Promise<void> {
    const log = (): string => this.running.lines.slice(-30).join("\n");
    const isReady = async (): Promise<boolean> => {
      assert.ok(this.running.isRunning, `kube-apiserver has ended:\n${log()}`);
      try {
        return (await this.request("GET", "/readyz")).status === 200;
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code === "ECONNREFUSED" || code === "ECONNRESET") return false;
        throw error;
      }
    };
    await until(isReady, log, { timeoutMs: READY_WITHIN_MS, everyMs: 200 });
  }

  /** Sends `object` as JSON; with `PATCH`, as a merge patch. */
  async request(method: string, path: string, object?: unknown): Promise<Reply> {
    const headers = {
      authorization: `Bearer ${this.#token}`,
      "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request(this.url + path, { method, headers, agent: this.#agent }, resolve);
      sent.on("error", reject).end(JSON.stringify(object));
    });
    return { status: response.statusCode!, body: await text(response) };
  }

  /** Runs kubectl with `object` as its input, and returns its output. Rejects if it fails. */
  async kubectl(args: readonly string[], object?: unknown): Promise<string> {
    const input = JSON.stringify(object) ?? "";
    const { status, stdout, stderr } = await run(findKubernetes("kubectl"), this.#withLogin(args), { input });
    assert.equal(status, 0, stderr);
    return stdout.trim();
  }

  startKubectl(args: readonly string[], onLine: (line: string) => void): Running {
    return start(findKubernetes("kubectl"), this.#withLogin(args), { onLine });
  }

  /** Writes a configuration for other programs, such as helm, and returns its path. */
  async kubeconfig(): Promise<string> {
    const path = join(this.#folder, "kubeconfig");
    const cluster = { server: this.url, "certificate-authority": join(this.#folder, "cert") };
    const config = {
      apiVersion: "v1",
      kind: "Config",
      "current-context": "test",
      clusters: [{ name: "test", cluster }],
      users: [{ name: "admin", user: { token: this.#token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "admin" } }],
    };
    await writeFile(path, JSON.stringify(config), { mode: 0o600 });
    return path;
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    await this.running.stop();
  }

  /** Keeps kubectl away from the user's own configuration and clusters. */
  #withLogin(args: readonly string[]): string[] {
    return [
      ...["--kubeconfig=/dev/null", `--cache-dir=${join(this.#folder, "cache")}`, `--server=${this.url}`],
      ...[`--certificate-authority=${join(this.#folder, "cert")}`, `--token=${this.#token}`, ...args],
    ];
  }
}
