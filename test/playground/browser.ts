// Drives Chromium through its own debugging protocol, over two pipes: no package, no port.
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { until } from "../support/until.js";

const PROGRAM = process.env.CHROMIUM ?? "chromium";
const POLL_MS = 20;
const TIMEOUT_MS = 120_000;

/** Without them, these keys do not move the focus or press a button. */
const KEY_CODES: Readonly<Record<string, number>> = { Tab: 9, Enter: 13, Escape: 27, " ": 32 };

interface Reply {
  readonly id?: number;
  readonly method?: string;
  readonly params?: {
    readonly exceptionDetails?: unknown;
    readonly entry?: { readonly text: string };
    readonly request?: { readonly url: string };
  };
  readonly result?: Record<string, unknown>;
  readonly error?: { readonly message: string };
}

export interface Screen {
  readonly width: number;
  readonly height: number;
  readonly isDark?: boolean;
  readonly isPhone?: boolean;
  /** The person prefers pages that do not move. */
  readonly isStill?: boolean;
}

export class Browser {
  readonly #process: ChildProcess;
  readonly #profile: string;
  readonly #input: Writable;
  readonly #waiting: Map<number, { resolve(reply: Reply): void; reject(error: Error): void }>;
  #nextId: number;
  #session: string;
  /** Errors that pages have reported: uncaught exceptions and violated policies. */
  readonly complaints: string[];
  /** The addresses that pages have asked for. */
  readonly requests: string[];

  private constructor(process: ChildProcess, profile: string) {
    this.#process = process;
    this.#profile = profile;
    this.#input = process.stdio[3] as Writable;
    this.#waiting = new Map();
    this.#nextId = 1;
    this.#session = "";
    this.complaints = [];
    this.requests = [];
    let rest = "";
    (process.stdio[4] as Readable).setEncoding("utf8").on("data", (text: string) => {
      const messages = (rest + text).split("\0");
      rest = messages.pop()!;
      for (const message of messages) this.#receive(JSON.parse(message) as Reply);
    });
    const end = (error: Error): void => {
      for (const { reject } of this.#waiting.values()) reject(error);
      this.#waiting.clear();
    };
    process.on("error", () =>
      end(new Error(`cannot start ${PROGRAM}: install it, or set CHROMIUM to its path`)),
    );
    process.on("exit", (status) => end(new Error(`${PROGRAM} has exited with status ${status}`)));
    this.#input.on("error", end);
  }

  static async launch(screen: Screen = { width: 1280, height: 800 }): Promise<Browser> {
    const profile = mkdtempSync(join(tmpdir(), "synod-browser-"));
    const flags = [
      "--headless=new",
      // Chromium does not start as root with its sandbox.
      ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []),
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-dev-shm-usage",
      "--disable-gpu",
      "--hide-scrollbars",
      "--no-first-run",
    ];
    const child = spawn(PROGRAM, [...flags, "--remote-debugging-pipe", `--user-data-dir=${profile}`], {
      stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"],
    });
    const browser = new Browser(child, profile);
    const { targetId } = await browser.#send("Target.createTarget", { url: "about:blank" });
    const { sessionId } = await browser.#send("Target.attachToTarget", { targetId, flatten: true });
    browser.#session = String(sessionId);
    for (const part of ["Page", "Runtime", "Log", "Network"]) await browser.#send(`${part}.enable`);
    await browser.resize(screen);
    return browser;
  }

  #receive({ id, method, params, result, error }: Reply): void {
    if (method === "Runtime.exceptionThrown") this.complaints.push(JSON.stringify(params?.exceptionDetails));
    if (method === "Log.entryAdded") this.complaints.push(params?.entry?.text ?? "");
    if (method === "Network.requestWillBeSent") this.requests.push(params!.request!.url);
    const waiting = this.#waiting.get(id ?? 0);
    if (waiting === undefined) return;
    this.#waiting.delete(id!);
    if (error === undefined) waiting.resolve({ result: result ?? {} });
    else waiting.reject(new Error(error.message));
  }

  async #send(method: string, params: object = {}): Promise<Record<string, unknown>> {
    const id = this.#nextId;
    this.#nextId += 1;
    const session = this.#session === "" ? {} : { sessionId: this.#session };
    const reply = new Promise<Reply>((resolve, reject) => this.#waiting.set(id, { resolve, reject }));
    this.#input.write(`${JSON.stringify({ id, method, params, ...session })}\0`);
    return (await reply).result!;
  }

  async resize({ width, height, isDark = false, isPhone = false, isStill = false }: Screen): Promise<void> {
    const screen = { width, height, deviceScaleFactor: 1, mobile: isPhone };
    await this.#send("Emulation.setDeviceMetricsOverride", screen);
    const features = [
      { name: "prefers-color-scheme", value: isDark ? "dark" : "light" },
      { name: "prefers-reduced-motion", value: isStill ? "reduce" : "no-preference" },
    ];
    await this.#send("Emulation.setEmulatedMedia", { features });
  }

  async open(url: string): Promise<void> {
    await this.#send("Page.navigate", { url: "about:blank" });
    await this.#send("Page.navigate", { url });
    await this.until("document.readyState === 'complete' && document.querySelector('main') !== null");
  }

  /** The value of an expression in the page. */
  async value<T>(expression: string): Promise<T> {
    const { result, exceptionDetails } = await this.#send("Runtime.evaluate", {
      expression,
      returnByValue: true,
      awaitPromise: true,
    });
    assert.equal(exceptionDetails, undefined, `${expression}: ${JSON.stringify(exceptionDetails)}`);
    return (result as { readonly value: T }).value;
  }

  async until(expression: string, timeoutMs = TIMEOUT_MS): Promise<void> {
    // A click may lead to another page just while this one is asked. The next poll asks the new one.
    const unlessLeft = (error: Error): false => {
      if (!error.message.includes("target navigated")) throw error;
      return false;
    };
    await until(
      () => this.value(expression).then(Boolean, unlessLeft),
      () => `in the page: ${expression}`,
      { timeoutMs, everyMs: POLL_MS },
    );
  }

  /** Clicks in the middle of the first element that `selector` finds, and that has this text. */
  async click(selector: string, text = ""): Promise<void> {
    const find = `[...document.querySelectorAll(${JSON.stringify(selector)})].find((e) => e.textContent.includes(${JSON.stringify(text)}))`;
    const spot = await this.value<{ x: number; y: number } | null>(
      `(() => { const e = ${find}; if (!e) return null; e.scrollIntoView({ block: "nearest" });
        const r = e.getBoundingClientRect(); return { x: r.x + r.width / 2, y: r.y + r.height / 2 }; })()`,
    );
    assert.ok(spot !== null, `the page has no ${selector} with "${text}"`);
    for (const type of ["mousePressed", "mouseReleased"]) {
      await this.#send("Input.dispatchMouseEvent", { type, ...spot, button: "left", clickCount: 1 });
    }
  }

  async press(key: string): Promise<void> {
    const text = key === "Enter" ? "\r" : key.length === 1 ? key : undefined;
    const known = { key, windowsVirtualKeyCode: KEY_CODES[key] };
    await this.#send("Input.dispatchKeyEvent", { type: "keyDown", text, ...known });
    await this.#send("Input.dispatchKeyEvent", { type: "keyUp", ...known });
  }

  async type(text: string): Promise<void> {
    await this.#send("Input.insertText", { text });
  }

  /** The file that the page saves in answer to `action`. */
  async download(action: () => Promise<void>): Promise<{ name: string; text: string }> {
    const downloadPath = mkdtempSync(join(this.#profile, "download-"));
    await this.#send("Browser.setDownloadBehavior", { behavior: "allow", downloadPath });
    await action();
    const saved = (): string | undefined =>
      readdirSync(downloadPath).find((name) => /^[^.]+\.(?!crdownload)\w+$/.test(name));
    await until(
      () => saved() !== undefined,
      () => "a file is saved",
      { timeoutMs: TIMEOUT_MS, everyMs: POLL_MS },
    );
    const name = saved()!;
    return { name, text: readFileSync(join(downloadPath, name), "utf8") };
  }

  /** A picture of what is on the screen, as PNG. */
  async picture(): Promise<Buffer> {
    const { data } = await this.#send("Page.captureScreenshot", { format: "png" });
    return Buffer.from(String(data), "base64");
  }

  async close(): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once("exit", resolve));
    this.#session = "";
    await this.#send("Browser.close");
    await ended;
    rmSync(this.#profile, { recursive: true, force: true, maxRetries: 5 });
  }
}
