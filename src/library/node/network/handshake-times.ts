// How long a connection to a peer port may take to become a link, or to ask its inquiry (G14).

export const HANDSHAKE_MS = 5000;

/** A caller gets this many times as long, and so does a peer that was connected but too slow before. */
export const SLOW_HANDSHAKE_FACTOR = 4;
