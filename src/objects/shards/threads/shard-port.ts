// A port to another thread of a node, which also carries the messages of the shards. It makes one delivery a turn.
import { assert } from "../../../base/assert.js";
import { type ChannelEnd, ThreadPort, trimmed } from "../../../library/for-products/threads.js";
import { setImmediate } from "../../../runtime/timers.js";
import { ObjectFailed } from "../../machine/object-failed.js";
import { decodeMessage, encodeMessage, type MessageFields } from "../mesh/message-format.js";
import type { ShardMessage } from "../mesh/messages.js";
import type { NodeId } from "../mesh/reports.js";

/** Every call of an object takes this way, and arrays are cloned faster than objects. */
type MessageItem = [node: NodeId, fields: MessageFields];

export class ShardPort<Own, Other> extends ThreadPort<Own, Other> {
  constructor(end: ChannelEnd, own: Own, receive: (node: NodeId, message: ShardMessage) => void) {
    super(end, own, {
      defer: setImmediate,
      errorClasses: { ObjectFailed },
      onMessage(item) {
        const [node, fields] = item as MessageItem;
        const message = decodeMessage(fields);
        assert(
          message !== null && message.kind !== "report",
          "threads send each other only messages about a shard",
        );
        receive(node, message);
      },
    });
  }

  /** `node` is the receiver on the way to the hub, and otherwise the sender. */
  send(node: NodeId, message: ShardMessage): void {
    this.post([node, trimmed(encodeMessage(message))] satisfies MessageItem);
  }
}
