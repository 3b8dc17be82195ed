// HTTP requests to a running example: the curl commands of a page, and a load on either version of the shop.
import assert from "node:assert/strict";
import { blocksOf } from "./document-examples.js";
import { type Example, IDS } from "./example.js";
import { until } from "./until.js";

const CURL = /^curl (?:-X (\w+) )?(?:-d '(.*)' )?'?127\.0\.0\.1:701(\d)([^\s']+)/gm;

/** Sends the requests of a section's curl commands, which must succeed, and returns the parsed responses. */
export async function followCurls(example: Example, document: string, heading: string): Promise<unknown[]> {
  const responses: unknown[] = [];
  for (const [, named, body, id, path] of blocksOf(document, "sh", heading).join("").matchAll(CURL)) {
    const method = named ?? (body === undefined ? "GET" : "POST");
    const { status, text } = await until(() => example.ask(Number(id), method, path!, body));
    assert.equal(status, 200, text);
    responses.push(JSON.parse(text));
  }
  assert.notEqual(responses.length, 0, `${document} has no curl command under ${heading}`);
  return responses;
}

/** Kills the leader of an empty shop while customers order and retry. Each order must be stored exactly once. */
export async function orderDuringFailover(shop: Example): Promise<void> {
  await shop.allSay("listening");
  const leader = await shop.says("leading");
  const answers: string[] = [];
  const customer = async (number: number) => {
    let turn = number;
    for (let i = 0; i < 20; i += 1) {
      const { text } = await until(() => shop.ask(IDS[turn++ % 3]!, "PUT", `/${number}-${i}`, "tea"));
      if (answers.push(text.trim()) === 80) await shop.kill(leader);
    }
  };
  await Promise.all(Array.from({ length: 10 }, (_, number) => customer(number)));
  shop.launch(leader);
  for (const id of IDS) {
    const orders = JSON.parse((await until(() => shop.ask(id, "GET", "/"))).text) as object[];
    assert.deepEqual(orders.map((order) => JSON.stringify(order)).sort(), answers.sort());
  }
  assert.equal((await until(() => shop.ask(leader, "PUT", "/empty", ""))).status, 400);
}
