// Every member lists the alarms of all members.

import assert from "node:assert/strict";
import test from "node:test";
import { PassingTime } from "../../../testing/passing-time.js";
import { AlarmType } from "../../../transport/proto/gen/rpc.js";
import { ReplicaForTests } from "../replica-for-tests.js";
import { AlarmBoard } from "./alarm-board.js";

test("an alarm is listed by others until it ends or its member falls silent, and by itself without a leader", async () => {
  const time = new PassingTime();
  const leader = await ReplicaForTests.open();
  const board = new AlarmBoard(leader, time);
  let isOutOfSpace = true;
  const follower = new AlarmBoard(
    {
      status: () => ({ ...leader.status(), id: 2, isOutOfSpace }),
      askLeader: (question, options) => leader.askLeader(question, options),
      answerQuestions: () => {},
    },
    time,
  );
  const full = [{ id: 2, alarm: AlarmType.NOSPACE }];
  for (const expected of [full, [], full]) {
    isOutOfSpace = expected.length > 0;
    await time.pass(1000);
    assert.deepEqual(await board.list(), expected);
  }
  follower.stop();
  await time.pass(6000);
  assert.deepEqual(await board.list(), []);
  leader.lead(0);
  assert.deepEqual(await follower.list(), full);
});
