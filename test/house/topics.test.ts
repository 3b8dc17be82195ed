// Each product numbers its own topics, so nothing else shows whether two parts would answer each other's questions.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Topic } from "../../src/library/replica/calls/questions.js";
import { ObjectTopic } from "../../src/objects/machine/topics.js";
import { ServerTopic } from "../../src/server/etcd/calls/topics.js";
import { SqlTopic } from "../../src/sql/writers/topics.js";

test("no two topics have the same number", () => {
  const numbers = [Topic, ObjectTopic, SqlTopic, ServerTopic].flatMap(Object.values);
  assert.deepEqual(numbers, [...new Set(numbers)]);
});
