// OpenStack's clients, which use the JSON gateway of a single member. The steps themselves are in openstack.py.
import { FAULTS, makeLeader, othersServe, type Program, type Trial, whileMemberIs } from "../trial.js";
import { startScript } from "./script.js";

const OWN = 0;
const OTHER = 1;

async function run(trial: Trial): Promise<void> {
  const call = await startScript(trial, "openstack.py");
  const cluster = await trial.startCluster();

  await trial.step("both connect", () => call("connect", cluster.endpoint(OWN), cluster.endpoint(OTHER)));
  await trial.step("etcd3gw: keys and transactions", () => call("use_keys"));
  await trial.step("etcd3gw: leases are renewed, revoked, and expire", () => call("use_leases"));
  await trial.step("etcd3gw: a watch", async () => {
    await call("watch");
    await call("write", "first");
    await call("receive");
  });
  await trial.step("tooz: a group and a lock", async () => {
    await call("join_and_lock");
    await call("still_holds");
  });
  for (const fault of FAULTS) {
    await trial.step(
      `their member leads and is ${fault}: lock and group stay, no event is lost`,
      async () => {
        await makeLeader(cluster, OWN);
        await whileMemberIs(fault, cluster, OWN, async () => {
          await call("miss_heartbeat");
          await othersServe(cluster, OWN);
          await call("still_holds");
          await call("write", fault);
        });
        if (fault === "killed") await call("watch");
        await call("receive");
        await call("heartbeat");
        await call("still_holds");
      },
    );
  }
  await trial.step("tooz: the rival gets the lock once it is released", () => call("leave_and_unlock"));
}

export const openstack: Program = { name: "openstack", what: "OpenStack's clients etcd3gw and tooz", run };
