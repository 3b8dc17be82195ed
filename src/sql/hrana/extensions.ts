// What the port of `openDatabase` adds to Hrana. Releases before 0.7.0 answer these routes with status 404.

/** Takes a pipeline whose field `connection` has a call of a lasting connection. */
export const CONNECTION_PATH = "/synod/connection";
/** `PATH/ID/SIGNAL` sends a signal to such a call while it runs. */
export const SIGNAL_PATH = "/synod/signal";
/** Server-sent events, for the tables in the query's parameters `table`. */
export const WATCH_PATH = "/synod/watch";
/** Answers with the `marks` that tell this cluster from any other. Releases before 0.8.0 lack it. */
export const ORIGIN_PATH = "/synod/origin";
export const CHANGE_LINE = "event: change\n";
export const CHANGE_EVENT = `${CHANGE_LINE}data: {}\n\n`;
/** A watch sends this comment whenever its replica has confirmed that it misses no commit. */
export const HEARTBEAT = ":\n\n";
export const HEARTBEAT_MS = 2000;
/** An answer has this header if its replica is about to stop. */
export const DRAINING_HEADER = "synod-draining";
/** This header has `maxStreams`, so that a client can queue further calls. Releases before 0.8.0 do not send it. */
export const MAX_STREAMS_HEADER = "synod-max-streams";
