// examples/orders as three processes, with two real browsers.
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { addOrmPackages } from "../orms/packages.js";
import { ROOT, readText } from "../support/checkout.js";
import { Example, IDS } from "../support/example.js";
import { Browser } from "./browser.js";

const ITEMS = `[...document.querySelectorAll("td:nth-child(2)")].map((cell) => cell.textContent)`;
const STATUS = `document.querySelector("output").value`;
const MARKUP = "<b>tea</b> & 🍰";

async function order(browser: Browser, item: string): Promise<void> {
  await browser.until(`!document.querySelector("button").disabled`);
  await browser.click("input");
  await browser.type(item);
  await browser.press("Enter");
}

function sees(browser: Browser, ...items: string[]): Promise<void> {
  return browser.until(`${ITEMS}.join() === ${JSON.stringify(items.join())}`);
}

test("a browser on one replica shows the orders taken by the others, although the leader is killed", async (t) => {
  const shop = await Example.prepare(t, "server.ts");
  await addOrmPackages(shop.folder);
  cpSync(join(ROOT, "examples/orders/drizzle"), join(shop.folder, "drizzle"), { recursive: true });
  for (const name of ["server.ts", "schema.ts", "index.html"])
    shop.write(name, readText(`examples/orders/${name}`));
  const [ada, bob] = await Promise.all([Browser.launch(), Browser.launch()]);
  t.after(() => Promise.all([ada.close(), bob.close()]));
  const enter = async (browser: Browser, id: number) => {
    await browser.open(`http://127.0.0.1:${shop.port + 10 + id}/`);
    await browser.until(`${STATUS} === "Live from replica ${id}"`);
  };
  for (const id of IDS) shop.launch(id);
  await shop.allSay("open");
  const leader = await shop.says("leading");
  const [second, third] = IDS.filter((id) => id !== leader);
  await enter(ada, leader);
  await enter(bob, second!);
  await order(ada, MARKUP);
  await sees(bob, MARKUP);

  await shop.kill(leader);
  await ada.until(`${STATUS}.includes("does not answer")`);
  for (const _attempt of [1, 2])
    assert.equal((await shop.ask(third!, "PUT", "/orders?key=k&item=coffee"))?.status, 200);
  await sees(bob, "coffee", MARKUP);

  shop.launch(leader);
  await order(ada, "soup");
  await shop.allSay("open");
  for (const browser of [ada, bob]) await sees(browser, "soup", "coffee", MARKUP);
  assert.deepEqual(bob.complaints, []);
});
