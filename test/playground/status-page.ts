// The status page of the admin port in Chromium. With PICTURES=folder, it also saves screenshots.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ENDLESS } from "../../src/database/cluster-for-tests.js";
import { ADMIN_TOKEN, admin, startApplication } from "../support/admin-port.js";
import { Browser } from "./browser.js";

const MARKUP = "<img src=x>";
const SCREENS = {
  phone: { width: 375, height: 1400, isPhone: true },
  dark: { width: 1280, height: 800, isDark: true },
  light: { width: 1280, height: 800 },
};
const cells = (column: string) =>
  `[...document.querySelectorAll("[data-column=${column}]")].map((cell) => cell.textContent)`;

test("the page asks for the token, and follows a kill of the leader, a backfill and its own replica's restart", async (t) => {
  const { app, urlOf } = await startApplication(t, ["r1", "r2", MARKUP]);
  const browser = await Browser.launch();
  t.after(() => browser.close());
  const shows = (text: string) => browser.until(`document.body.innerText.includes(${JSON.stringify(text)})`);
  const enter = async (token: string) => {
    await browser.type(token);
    await browser.press("Enter");
  };
  const look = async (scene: string) => {
    for (const [name, screen] of Object.entries(SCREENS)) {
      await browser.resize(screen);
      assert.equal(
        await browser.value("document.documentElement.scrollWidth"),
        screen.width,
        `${scene}, ${name}`,
      );
      if (process.env.PICTURES)
        writeFileSync(join(process.env.PICTURES, `${scene}-${name}.png`), await browser.picture());
    }
  };
  await admin([urlOf(2), "move-leader", "r1"]);
  await browser.open(urlOf(2));
  await enter("not-the-admin-token");
  await shows("refused this token");
  await look("token");
  assert.match(browser.complaints.splice(0).join(), /^[^,]*401[^,]*$/);
  await enter(ADMIN_TOKEN);
  await shows("can survive 1 more failure");
  await browser.until(
    `[...document.querySelectorAll(".plot b")].slice(0, 2).every((value) => parseFloat(value.textContent) > 0)`,
  );
  assert.deepEqual(await browser.value(cells("name")), ["r1", "r2", MARKUP]);
  const styleOf = (selector: string) => `getComputedStyle(document.querySelector("${selector}"))`;
  assert.equal(
    await browser.value(`${styleOf(".card.leader .face")}.stroke`),
    await browser.value(`${styleOf(".health")}.borderLeftColor`),
  );
  await look("healthy");

  await app.kill(1);
  await browser.until(`${cells("role")}[0] === "unreachable" && ${cells("role")}.includes("leader")`);
  await shows("cannot survive");
  app.write("2.sql", `CREATE TABLE "${MARKUP}" AS ${ENDLESS}`);
  await shows(`CREATE TABLE "${MARKUP}"`);
  await shows("Alarm on replica 2 (r2): this replica has held the write lock");
  await look("backfill");
  assert.equal(await browser.value("document.images.length"), 0);
  assert.deepEqual(browser.complaints, []);

  await app.kill(2);
  await shows("does not answer");
  await look("lost");
  app.launch(2);
  await shows("Live");
  assert.deepEqual(
    [...new Set(browser.requests)],
    ["/", "/overview", "/activity"].map((path) => urlOf(2) + path),
  );
});
