// The registry of the admin port, beside that of prom-client.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Registry } from "prom-client";
import { TextRegistry } from "./metrics-text.js";
import { scrapedHistogram, scrapedMetric } from "./scraped-metric.js";

test("it writes what prom-client writes, whatever a label has in it", async () => {
  const labels = { zone: 'a"\\\nb' };
  const metrics = [
    scrapedMetric("a_total", 'Has "quotes",\nand a \\.', "counter", () => [{ labels, value: 1e21 }]),
    scrapedMetric("b", "Has no value.", "gauge", () => []),
    scrapedHistogram("c_seconds", "Times.", () => [
      { labels, value: { bounds: [0.5], counts: [1, 2], sum: 7 } },
    ]),
  ];
  const own = new TextRegistry();
  const theirs = new Registry();
  for (const metric of [...metrics, ...metrics])
    for (const registry of [own, theirs]) registry.registerMetric(metric as never);
  assert.equal(await own.metrics(), (await theirs.metrics()).replaceAll("\n\n", "\n"));
});
