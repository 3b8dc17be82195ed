// `npm run test:etcd -- watches` does the same with more watches.
import { test } from "node:test";
import { watchThroughKills } from "./watched-kills.js";

test("watches go on through kill -9 of each member: no gap, no repeat", () => watchThroughKills(200));
