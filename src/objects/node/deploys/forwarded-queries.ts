// Has the leader answer the queries of a node whose program is older than the shape of the objects (O10). They are
// all linearizable, so that even a local one shows the node's own calls.
import type { CancelSignal } from "../../../base/cancel.js";
import { pause } from "../../../library/api/waiting.js";
import { stateBytes, stateIn } from "../../../library/machine/json-state.js";
import { isBusy, Unavailable } from "../../../library/replica/calls/errors.js";
import { Topic } from "../../../library/replica/calls/questions.js";
import { typeIn } from "../../machine/ids.js";
import type { Objects } from "../../machine/objects.js";
import { type Packed, refusalRecord, unpack } from "../../machine/outcomes.js";
import type { Question } from "../../machine/reading.js";
import { revived } from "../../machine/revived.js";
import { packAnswer } from "../../machine/run/classes.js";
import type { ObjectReplica } from "../calls/group-log.js";

const RETRY_MS = 50;

/** In a deploy, another node may have a query that this one lacks. */
export function checkQuery({ types }: Objects, { id, query }: Omit<Question, "argument">): void {
  if (types.get(typeIn(id))?.queries.get(query) === undefined)
    throw new Unavailable(`the program there has no query ${query} of ${typeIn(id)}`);
}

export function answerForwardedQueries(replica: ObjectReplica, objects: Objects): void {
  const answer = async (question: Question): Promise<Packed> => {
    checkQuery(objects, question);
    return packAnswer(await replica.read({ answer: question }));
  };
  replica.answerQuestions(async (bytes) => {
    const outcome = await answer(stateIn(bytes) as Question).catch(refusalRecord);
    // The asker is to try the next leader.
    replica.checkOpen();
    return stateBytes({ outcome });
  }, Topic.objectQueries);
}

/** Tries until `requestTimeoutMs` has passed. */
export async function forwardQuery(
  replica: ObjectReplica,
  question: Question,
  signal?: CancelSignal,
): Promise<unknown> {
  const deadline = replica.clock.now() + replica.options.requestTimeoutMs;
  const bytes = stateBytes(question);
  for (;;) {
    try {
      const answer = await replica.askLeader(bytes, {
        topic: Topic.objectQueries,
        ...(signal && { signal }),
      });
      return unpack((stateIn(answer) as { outcome: Packed }).outcome, revived);
    } catch (error) {
      if (!isBusy(error) || !replica.isOpen || signal?.aborted || replica.clock.now() >= deadline)
        throw error;
    }
    await pause(replica, RETRY_MS, signal);
  }
}
