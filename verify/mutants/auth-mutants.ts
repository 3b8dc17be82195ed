// Planted bugs in authentication: weaknesses that etcd has had, by their public numbers, and some of our own design.
import type { Mutant } from "./mutant.js";

const AUTHORIZE = "src/server/kv/requests/authorize.ts";

export const AUTH_MUTANTS: readonly Mutant[] = [
  {
    name: "CVE-2026-33413",
    what: "anyone may list the members",
    file: "src/server/etcd/calls/rules.ts",
    find: 'MemberList": STATUS',
    replace: 'MemberList": OPEN',
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "CVE-2026-33343",
    what: "nested transactions are not judged",
    file: AUTHORIZE,
    find: "addTxn(needs, requestTxn);",
    replace: ";",
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "CVE-2026-73499",
    what: "a watch without an end is judged as one of a single key",
    file: "src/server/etcd/services/watch-stream.ts",
    find: 'right: "read", bounds }',
    replace: 'right: "read", bounds: { ...bounds, isSingle: bounds.end === null } }',
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "CVE-2018-16886",
    what: "the gateway takes the certificate of its connection for the user's",
    file: "src/server/etcd/listener/gateway.ts",
    find: '{ address: web.address, commonName: "" }',
    replace: "web.client",
    also: [
      {
        file: "src/server/etcd/listener/grpc-transport.ts",
        find: "(stream, list, { address }) => {",
        replace: "(stream, list, client) => { const { address } = client;",
      },
      {
        file: "src/server/etcd/listener/grpc-transport.ts",
        find: "gateway.serve(exchange)",
        replace: "gateway.serve(Object.assign(exchange, { client }))",
      },
    ],
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "CVE-2023-32082",
    what: "any user may list the keys of a lease",
    file: AUTHORIZE,
    find: "return request.keys ?",
    replace: "return false ?",
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "CVE-2021-28235",
    what: "an error quotes a request with a password",
    file: "src/server/etcd/listener/gateway.ts",
    find: 'name === "password"',
    replace: "false",
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "GHSA-528j-9r78-wffx",
    what: "a password enters the log beside its hash",
    file: "src/server/etcd/services/auth-service.ts",
    find: "user: request.name, hash, noPassword",
    replace: "user: request.name, role: request.password, hash, noPassword",
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "revoked watch",
    what: "a watch outlasts its right",
    file: "src/server/etcd/calls/open-stream.ts",
    find: "this.onRightsChanged?.(before);",
    replace: ";",
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "old token",
    what: "a token outlasts its password",
    file: AUTHORIZE,
    find: "rights.user.since > caller.revision",
    replace: "false",
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
  {
    name: "foreign session",
    what: "a user may repeat the writes of another",
    file: "src/server/kv/state/client-sessions.ts",
    find: "user !== session.owner",
    replace: "false",
    caughtBy: { tests: "test/server/auth/weaknesses.test.ts" },
  },
];
