// Which environment variables are reported as misspelled settings.
import assert from "node:assert/strict";
import { test } from "node:test";
import { strayVariables } from "./variables.js";

test("misspelled variables are reported with a suggestion, but those of Kubernetes and Docker are not", () => {
  const environment = {
    SYNOD_ELECTION_TIMEOUT: "1",
    SYNOD_ELECTON_TIMEOUT: "1",
    SYNOD_DATADIR: "a",
    SYNOD_TLS: "1",
    ETCD_NAME: "a",
    SYNOD_SERVICE_HOST: "10.0.0.1",
    SYNOD_SERVICE_PORT: "2379",
    SYNOD_SERVICE_PORT_CLIENT: "2379",
    SYNOD_PORT: "tcp://10.0.0.1:2379",
    SYNOD_PORT_2379_TCP: "tcp://10.0.0.1:2379",
    SYNOD_PORT_2379_TCP_ADDR: "10.0.0.1",
    SYNOD_CLIENT_PORT_2379_TCP_PROTO: "tcp",
    SYNODIC: "a",
  };
  assert.deepEqual(strayVariables(environment, "SYNOD_", ["election-timeout", "data-dir", "name"]), [
    { name: "SYNOD_ELECTON_TIMEOUT", similar: "SYNOD_ELECTION_TIMEOUT" },
    { name: "SYNOD_DATADIR", similar: "SYNOD_DATA_DIR" },
    { name: "SYNOD_TLS", similar: null },
  ]);
});
