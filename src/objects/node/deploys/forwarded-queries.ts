// Has the leader answer the queries of a node whose program is older than the shape of the objects (O10). They are
// all linearizable, so that even a local one shows the node's own calls.
import type { CancelSignal } from "../../../base/cancel.js";
import { isBusy, Unavailable } from "../../../library/for-products/errors.js";
import { stateBytes, stateIn } from "../../../library/for-products/machines.js";
import { pause } from "../../../library/for-products/replicas.js";
import { decodeValue, type EncodedValue, encodeRefusal } from "../../machine/formats/value.js";
import { typeIn } from "../../machine/ids.js";
import type { Objects } from "../../machine/objects.js";
import type { Query } from "../../machine/reading.js";
import { revived } from "../../machine/revived.js";
import { encodeAnswer } from "../../machine/run/classes.js";
import { ObjectTopic } from "../../machine/topics.js";
import type { ObjectReplica } from "../calls/group-log.js";

const RETRY_MS = 50;

/** In a deploy, another node may have a query that this one lacks. */
export function checkQuery({ types }: Objects, { id, query }: Omit<Query, "argument">): void {
  if (types.get(typeIn(id))?.queries.get(query) === undefined)
    throw new Unavailable(`the program there has no query ${query} of ${typeIn(id)}`);
}

export function answerForwardedQueries(replica: ObjectReplica, objects: Objects): void {
  const answer = async (query: Query): Promise<EncodedValue> => {
    checkQuery(objects, query);
    return encodeAnswer(await replica.read({ answer: query }));
  };
  replica.answerQuestions(async (bytes) => {
    const outcome = await answer(stateIn(bytes) as Query).catch(encodeRefusal);
    // The asker is to try the next leader.
    replica.checkOpen();
    return stateBytes({ outcome });
  }, ObjectTopic.objectQueries);
}

/** Tries until `requestTimeoutMs` has passed. */
export async function forwardQuery(
  replica: ObjectReplica,
  query: Query,
  signal?: CancelSignal,
): Promise<unknown> {
  const deadline = replica.clock.now() + replica.options.requestTimeoutMs;
  const bytes = stateBytes(query);
  for (;;) {
    try {
      const answer = await replica.askLeader(bytes, {
        topic: ObjectTopic.objectQueries,
        ...(signal && { signal }),
      });
      return decodeValue((stateIn(answer) as { outcome: EncodedValue }).outcome, revived);
    } catch (error) {
      if (!isBusy(error) || !replica.isOpen || signal?.aborted || replica.clock.now() >= deadline)
        throw error;
    }
    await pause(replica, RETRY_MS, signal);
  }
}
