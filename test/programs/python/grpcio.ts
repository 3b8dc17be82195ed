// Python's grpcio with many streams. Its C core, which C++ and Ruby share, answers each message with a small
// WINDOW_UPDATE, which must not be taken for a flood. The watches themselves are in many_watches.py.
import { callGateway } from "../../support/gateway-calls.js";
import { makeLeader, othersServe, type Program, type Trial, whileMemberIs } from "../trial.js";
import { startScript } from "./script.js";

const WATCHES = 1_500;
const KEY = "watched";

async function run(trial: Trial): Promise<void> {
  const call = await startScript(trial, "many_watches.py");
  const cluster = await trial.startCluster();
  const watchAt = (i: number, revision: number) => call("watch", cluster.endpoint(i), WATCHES, KEY, revision);

  /** Writes through the one member that stays, and returns the revisions. */
  const write = async (): Promise<number[]> => {
    const revisions: number[] = [];
    while (revisions.length < (trial.isQuick ? 3 : 10)) {
      const { header } = await callGateway(cluster.endpoint(2), "kv/put", {
        key: btoa(KEY),
        value: btoa("value"),
      });
      revisions.push(Number(header.revision));
    }
    return revisions;
  };

  await trial.step(`${WATCHES} watches on one connection get every event`, async () => {
    await watchAt(0, 0);
    await call("receive", await write());
  });
  await trial.step("their member leads and is killed: all end, and resume at another one", async () => {
    await makeLeader(cluster, 0);
    await whileMemberIs("killed", cluster, 0, async () => {
      await call("all_end");
      await othersServe(cluster, 0);
      const missed = await write();
      await watchAt(1, missed[0]!);
      await call("receive", missed);
    });
  });
  await trial.step("their member leads and is paused: afterwards all get what they missed", async () => {
    await makeLeader(cluster, 1);
    const missed = await whileMemberIs("paused", cluster, 1, () => othersServe(cluster, 1).then(write));
    await call("receive", [...missed, ...(await write())]);
  });
}

export const grpcio: Program = { name: "grpcio", what: `Python's grpcio with ${WATCHES} watches`, run };
