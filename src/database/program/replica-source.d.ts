// replica/main.ts with all that it imports, as one script. scripts/embed-engine.js writes this module. The thread is
// started from this text, because a program that is bundled has no file of ours to start it from.

export declare const REPLICA_SOURCE: string;
