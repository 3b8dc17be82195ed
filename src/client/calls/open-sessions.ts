// Gives the sessions of writes their way to open one at a server.
import { SessionDefinition } from "../../transport/proto/gen/session.js";
import type { Calls } from "./calls.js";
import { WriteSessions } from "./write-session.js";

export function writeSessionsOf(calls: Calls): WriteSessions {
  const { open } = SessionDefinition.methods;
  return new WriteSessions(calls.clock, () =>
    calls.repeatable(SessionDefinition, open, {}, { isQuick: true }),
  );
}
