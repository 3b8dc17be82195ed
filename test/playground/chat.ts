// examples/chat as three processes, with two real browsers.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { WebSocket } from "ws";
import { IDS } from "../support/example.js";
import { exampleProject } from "../support/example-project.js";
import { Browser } from "./browser.js";

const LINES = `[...document.querySelectorAll("main p")].map((line) => line.textContent)`;
const STATUS = `document.querySelector("output").value`;
const MARKUP = "<b>tea</b> & 🍰";
/** Makes the page miss every confirmation on its present connection. */
const LOSE_CONFIRMATIONS = `{
  const { send } = WebSocket.prototype;
  WebSocket.prototype.send = function (message) {
    const { onmessage } = this;
    this.onmessage = (event) => JSON.parse(event.data).done || onmessage(event);
    WebSocket.prototype.send = send;
    this.send(message);
  };
}`;

async function say(browser: Browser, text: string): Promise<void> {
  await browser.click("[name=text]");
  await browser.type(text);
  await browser.press("Enter");
}

test("two browsers on different nodes see every line once, although the leader is killed", async (t) => {
  const chat = await exampleProject(t, "chat");
  const address = (id: number) => `127.0.0.1:${chat.port + 10 + id}`;
  const browsers = await Promise.all([Browser.launch(), Browser.launch()]);
  t.after(() => Promise.all(browsers.map((browser) => browser.close())));
  const [ada, bob] = browsers;
  const bothSee = (text: string) =>
    Promise.all(browsers.map((browser) => browser.until(`${LINES}.includes("guest: ${text}")`)));
  const enter = async (browser: Browser, id: number, room: string) => {
    await browser.open(`http://${address(id)}/${room}`);
    await browser.until(`${STATUS} === "Connected to node ${id}"`);
  };
  for (const id of IDS) chat.launch(id);
  await chat.allSay("open");
  const leader = await chat.says("leading");
  // Not the one that Ada's page tries next.
  const other = ((leader + 1) % 3) + 1;

  const bad = ["{", "null", '{"line":{}}', '{"line":"a","once":7}', "x".repeat(5000)];
  for (const [room, message] of [...bad.map((text) => ["tea", text]), ["", "{}"], ["x".repeat(2000), "{}"]]) {
    const socket = new WebSocket(`ws://${address(other)}/${room}`);
    socket.on("open", () => socket.send(message!));
    await once(socket, "close");
  }

  await enter(ada, leader, "tea");
  await enter(bob, other, "tea");
  await say(bob, MARKUP);
  await bothSee(MARKUP);
  await ada.value(LOSE_CONFIRMATIONS);
  await say(ada, "unconfirmed");
  await bothSee("unconfirmed");
  await chat.kill(leader, "SIGKILL");
  await Promise.all([say(ada, "Ada is here"), say(bob, "Bob is here")]);
  await bothSee("Ada is here");
  await bothSee("Bob is here");
  const lines = await ada.value<string[]>(LINES);
  assert.deepEqual(await bob.value(LINES), lines);
  assert.deepEqual(
    lines.toSorted(),
    [MARKUP, "Ada is here", "Bob is here", "unconfirmed"].map((text) => `guest: ${text}`),
  );

  chat.launch(leader);
  await chat.allSay("open");
  await enter(ada, leader, "tea");
  assert.deepEqual(await ada.value(LINES), lines);
  await enter(bob, other, "coffee");
  assert.deepEqual(await bob.value(LINES), []);
  assert.deepEqual(bob.complaints, []);
});
