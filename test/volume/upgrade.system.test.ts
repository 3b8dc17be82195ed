// A rolling upgrade of three supervisors, while clients write through each of them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PROTOCOL_VERSION } from "../../src/base/protocol-versions.js";
import { PROGRAM } from "../support/checkout.js";
import { earlierRelease, PREVIOUS_RELEASE } from "../system/cluster/earlier-release.js";
import { versionOf } from "../system/cluster/server-releases.js";
import { HOSTS } from "./hosts.js";
import { SQLITE_PROGRAM } from "./sqlite-program.js";
import { keepsConfirmedWrites } from "./survival.js";

test("supervisors of the previous release are replaced one by one, and take turns with new ones as the owner", () => {
  const previous = earlierRelease(PREVIOUS_RELEASE);
  return keepsConfirmedWrites(SQLITE_PROGRAM, async (hosts, untilMoreAreConfirmed) => {
    // Through every host, so that each release relays to the other.
    const untilAllServe = () => Promise.all(HOSTS.map(untilMoreAreConfirmed));
    const switchOver = async (host: number): Promise<void> => {
      await hosts.switchOver(host);
      await untilAllServe();
    };
    const upgrade = async (host: number): Promise<void> => {
      assert.equal(await hosts.supervisor(host).stop("SIGTERM"), 0, hosts.logs);
      hosts.start(host);
      await hosts.untilSound();
    };

    hosts.program = previous;
    for (const host of HOSTS) hosts.start(host);
    await hosts.untilSound();
    await untilAllServe();
    const last = await hosts.owner();
    const [first, second] = HOSTS.filter((host) => host !== last) as [number, number];

    hosts.program = PROGRAM;
    await upgrade(first);
    await untilAllServe();
    await switchOver(first);
    for (const order of ["stop-command", "start-command"])
      assert.equal((await hosts.admin(second, order)).status, 0, hosts.logs);
    await upgrade(second);
    await switchOver(last);
    await upgrade(last);
    await hosts.until(() => HOSTS.every((host) => versionOf(hosts, host) === PROTOCOL_VERSION));
    await untilAllServe();
    // Only the newest format records this, so the volume has been upgraded too.
    await switchOver(last);
    await switchOver(first);
    const { stdout } = await hosts.admin(second, "status");
    assert.match(stdout, new RegExp(`last ended .* \\(h${last}\\).*: it was stopped for a handover`));
  });
});

test("a machine with --never-own lets two servers of the previous release fail over", () => {
  const previous = earlierRelease(PREVIOUS_RELEASE);
  return keepsConfirmedWrites(SQLITE_PROGRAM, async (hosts, untilMoreAreConfirmed) => {
    const servers = [1, 2];
    hosts.program = previous;
    for (const host of HOSTS) hosts.start(host);
    await hosts.untilSound();
    await hosts.switchOver(3);
    assert.equal(await hosts.supervisor(3).stop("SIGTERM"), 0, hosts.logs);
    hosts.program = PROGRAM;
    // It would not start with this user, which does not exist.
    const third = hosts.start(3, ["--never-own", "--user", "no-such-user"]);
    await hosts.untilSound();
    await untilMoreAreConfirmed(3);

    const owner = await hosts.owner(servers);
    assert.notEqual((await hosts.admin(owner, "switchover", "h3")).status, 0);
    assert.match((await hosts.admin(3, "switchover", "h3")).stderr, /runs with --never-own/);
    await hosts.supervisor(owner).stop("SIGKILL");
    await hosts.owner(servers.filter((host) => host !== owner));
    await untilMoreAreConfirmed(3);
    assert.doesNotMatch(third.output, /owns the volume/);
  });
});
