// SQLite's build for WebAssembly. scripts/embed-engine.js writes this module, so that bundlers need no other file.

export declare const SQLITE_BASE64: string;
