// The members of a cluster of real processes change under load. `npm run test:etcd` does the same with etcdctl.

import { test } from "node:test";
import { PROGRAM } from "../../support/checkout.js";
import { growAndShrink, type MemberTool, replaceEach } from "./changing-members.js";

const tool: MemberTool = { command: [process.execPath, PROGRAM], canReplace: true };

test("one member becomes three, five and three others, with kill -9 at random moments", () =>
  growAndShrink(tool));

test("each of three members is replaced after its disk was lost, with kill -9 at random moments", () =>
  replaceEach(tool));
