// A response without a stream cannot be told from an ordinary one.
import assert from "node:assert/strict";
import { test } from "node:test";
import { textResponse } from "./text-response.js";

const USES: ((response: Response) => Promise<unknown>)[] = [
  async (response) => response.json(),
  async (response) => response.text(),
  async (response) => response.arrayBuffer(),
  async (response) => (await response.blob()).type,
  async (response) => response.clone().text(),
  async (response) => new Response(response.body, response).text(),
  async (response) => [response instanceof Response, response.ok, response.bodyUsed, [...response.headers]],
];

test("any two uses in a row give what they give on an ordinary response", async () => {
  const given = ['{"a":"\u00e4"}', { status: 400, headers: { "content-type": "application/json" } }] as const;
  for (const first of USES)
    for (const second of USES) {
      const outcomesOf = async (response: Response) => [
        await first(response),
        await second(response).catch((error) => error.name),
      ];
      assert.deepEqual(await outcomesOf(textResponse(...given)), await outcomesOf(new Response(...given)));
    }
});
