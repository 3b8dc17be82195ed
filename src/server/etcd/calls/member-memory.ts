// What the server needs to know about the memory of its process.

export interface MemberMemory {
  /** In bytes; 0 without one. */
  readonly limit: number;
  /** The bytes that count against it. */
  used(): number;
  /** So little is left that requests which add data must be refused. */
  readonly isShort: boolean;
}

export const UNLIMITED_MEMORY: MemberMemory = {
  limit: 0,
  used: () => process.memoryUsage.rss(),
  isShort: false,
};
