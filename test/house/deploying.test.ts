// What the guides have in common with each other and with deploy/.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, readText } from "../support/checkout.js";

const pages = readdirSync(join(ROOT, "docs"), { recursive: true, encoding: "utf8" }).filter((name) =>
  /^(?!api|internals).*\.md$/.test(name),
);
const GUIDES = ["README.md", ...pages.map((name) => `docs/${name}`)];
const CHART = ["statefulset", "rescue"].map((name) => `deploy/helm/synod/templates/${name}.yaml`);

test("the guides, the unit, the image and the chart have the same data directory, and synod run has its own", () => {
  const text = [...GUIDES, ...CHART, "deploy/synod.service", "deploy/Dockerfile"].map(readText).join("\n");
  const paths = [...text.matchAll(/(?:data[-_]dir|synod check|synod status)[ =:]+(\/var\/[\w/-]+)/gi)];
  assert.deepEqual(
    [...new Set(paths.map(([, path]) => path))],
    ["/var/lib/synod/data", "/var/lib/synod-run/data"],
  );
});

test("no guide waits for a replica without a time limit", () => {
  assert.deepEqual(
    GUIDES.filter((path) => readText(path).includes("await replica.ready()")),
    [],
  );
});
