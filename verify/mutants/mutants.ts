// All planted bugs, which the command reports by name.

import { ACCEPTOR_MUTANTS } from "./acceptor-mutants.js";
import { ADMIN_MUTANTS } from "./admin-mutants.js";
import { ARCHIVE_MUTANTS } from "./archive-mutants.js";
import { ASYNC_MUTANTS } from "./async-mutants.js";
import { AUTH_MUTANTS } from "./auth-mutants.js";
import { BORDER_MUTANTS } from "./border-mutants.js";
import { CLIENT_MUTANTS } from "./client-mutants.js";
import { COPY_BACK_MUTANTS } from "./copy-back-mutants.js";
import { DATABASE_MUTANTS } from "./database-mutants.js";
import { DEPLOY_MUTANTS } from "./deploy-mutants.js";
import { DIGEST_MUTANTS } from "./digest-mutants.js";
import { DISCOVERY_MUTANTS } from "./discovery-mutants.js";
import { EARLY_LEARNING_MUTANTS } from "./early-learning-mutants.js";
import { ELECTION_MUTANTS } from "./election-mutants.js";
import { ENGINE_MUTANTS } from "./engine-mutants.js";
import { FAR_MUTANTS } from "./far-mutants.js";
import { FORK_MUTANTS } from "./fork-mutants.js";
import { HEALTH_MUTANTS } from "./health-mutants.js";
import { ISOLATION_MUTANTS } from "./isolation-mutants.js";
import { LEADER_LEASE_MUTANTS } from "./leader-lease-mutants.js";
import { LEASE_MUTANTS } from "./lease-mutants.js";
import { MEMBERS_MUTANTS } from "./members-mutants.js";
import type { Mutant } from "./mutant.js";
import { OBJECT_MUTANTS } from "./object-mutants.js";
import { PAGE_MUTANTS } from "./page-mutants.js";
import { PROPOSER_MUTANTS } from "./proposer-mutants.js";
import { REPLICA_MUTANTS } from "./replica-mutants.js";
import { SERVER_MUTANTS } from "./server-mutants.js";
import { SERVICE_MUTANTS } from "./service-mutants.js";
import { SESSION_MUTANTS } from "./session-mutants.js";
import { SHARD_MUTANTS } from "./shard-mutants.js";
import { SNAPSHOT_MUTANTS } from "./snapshot-mutants.js";
import { STEP_MUTANTS } from "./step-mutants.js";
import { STORE_MUTANTS } from "./store-mutants.js";
import { SYNC_MUTANTS } from "./sync-mutants.js";
import { VOIDING_MUTANTS } from "./voiding-mutants.js";
import { VOLUME_MUTANTS } from "./volume-mutants.js";
import { WAL_MUTANTS } from "./wal-mutants.js";
import { WATCH_MUTANTS } from "./watch-mutants.js";
import { WITNESS_MUTANTS } from "./witness-mutants.js";

export const MUTANTS: readonly Mutant[] = [
  ...ACCEPTOR_MUTANTS,
  ...PROPOSER_MUTANTS,
  ...ELECTION_MUTANTS,
  ...MEMBERS_MUTANTS,
  ...WITNESS_MUTANTS,
  ...HEALTH_MUTANTS,
  ...FAR_MUTANTS,
  ...EARLY_LEARNING_MUTANTS,
  ...DISCOVERY_MUTANTS,
  ...FORK_MUTANTS,
  ...SERVER_MUTANTS,
  ...WAL_MUTANTS,
  ...VOIDING_MUTANTS,
  ...REPLICA_MUTANTS,
  ...SNAPSHOT_MUTANTS,
  ...DIGEST_MUTANTS,
  ...DEPLOY_MUTANTS,
  ...CLIENT_MUTANTS,
  ...LEASE_MUTANTS,
  ...LEADER_LEASE_MUTANTS,
  ...SESSION_MUTANTS,
  ...WATCH_MUTANTS,
  ...STEP_MUTANTS,
  ...STORE_MUTANTS,
  ...AUTH_MUTANTS,
  ...OBJECT_MUTANTS,
  ...SHARD_MUTANTS,
  ...DATABASE_MUTANTS,
  ...ENGINE_MUTANTS,
  ...PAGE_MUTANTS,
  ...BORDER_MUTANTS,
  ...SYNC_MUTANTS,
  ...ASYNC_MUTANTS,
  ...ADMIN_MUTANTS,
  ...SERVICE_MUTANTS,
  ...ARCHIVE_MUTANTS,
  ...COPY_BACK_MUTANTS,
  ...ISOLATION_MUTANTS,
  ...VOLUME_MUTANTS,
];
