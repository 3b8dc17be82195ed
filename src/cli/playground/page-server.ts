// Serves the playground's page on this machine, and with it what the page may ask for.
import { readFile } from "node:fs/promises";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { ListenError } from "../../library/node/network/listen-error.js";
import { CommandFailed } from "../failures.js";

const HOST = "127.0.0.1";
/** The whole page is one file, which `scripts/bundle-page.js` makes. */
const PAGE = new URL("dist/program/playground.html", import.meta.resolve("synod/package.json"));

export interface PageServer {
  readonly url: string;
  close(): void;
}

/** The page, with a recorded run in it if there is one: the text of its file. */
export async function pageWith(run: string | null): Promise<string> {
  const page = await readFile(PAGE, "utf8");
  if (run === null) return page;
  // In JSON, \u003c is the same as <, which could end the element.
  const data = run.replaceAll("<", "\\u003c");
  return page.replace(
    "<body>",
    () => `<body><script type="application/json" id="recorded-run">${data}</script>`,
  );
}

/** `answers` are the paths that return JSON. */
export async function servePage(
  port: number,
  page: () => Promise<string>,
  answers: Readonly<Record<string, (query: URLSearchParams) => Promise<unknown>>> = {},
): Promise<PageServer> {
  const server = createServer((request, response) => {
    const [path = "/", query] = (request.url ?? "/").split("?");
    const answer = Object.hasOwn(answers, path) ? answers[path] : undefined;
    if (path === "/") reply(response, "text/html; charset=utf-8", page());
    else if (answer !== undefined)
      reply(response, "application/json", answer(new URLSearchParams(query)).then(JSON.stringify));
    else response.writeHead(404, { "content-type": "text/plain" }).end("not found\n");
  });
  await listen(server, port);
  return {
    url: `http://${HOST}:${(server.address() as AddressInfo).port}/`,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

function reply(response: ServerResponse, type: string, content: Promise<string>): void {
  content.then(
    (text) => {
      response.writeHead(200, { "content-type": type, "cache-control": "no-store" }).end(text);
    },
    (error: Error) => response.writeHead(500, { "content-type": "text/plain" }).end(`${error.message}\n`),
  );
}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", (error) =>
      reject(new CommandFailed(new ListenError("the playground", HOST, port, error).message)),
    );
    server.listen({ host: HOST, port }, resolve);
  });
}
