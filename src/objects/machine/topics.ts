// What the nodes of objects ask each other outside the log. The numbers travel between releases.

export const ObjectTopic = {
  /** The types of objects in this program: see `objects/node/catalog-keeper.ts`. */
  catalog: 6,
  /** Object commands that the leader is asked to run: see `objects/node/calls/forwarder.ts`. */
  tasks: 7,
  /** A query of an object, from a node with an older program: see `objects/node/deploys/forwarded-queries.ts`. */
  objectQueries: 12,
  /** To any member. Which shapes of objects its program expects: see `objects/node/deploys/fitting-leader.ts`. */
  shapes: 13,
} as const;
