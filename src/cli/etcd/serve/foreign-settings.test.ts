// etcd's settings: which ones a member starts with, what it logs about them, and which are refused.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Environment } from "../../variables.js";
import { judgeForeign, throwRefusals } from "./foreign-settings.js";
import { gatherSettings } from "./settings-sources.js";

function judge(flags: Record<string, string>, environment: Environment = {}) {
  return judgeForeign(gatherSettings(new Map(Object.entries(flags)), environment).now);
}

describe("settings of etcd", () => {
  test("defaults, empty values and disabled features have no effect", () => {
    const flags = {
      "wal-dir": "",
      discovery: "",
      proxy: "off",
      "force-new-cluster": "F",
      "auto-tls": "0",
      cors: "",
      "client-cert-auth": "False",
      "tls-min-version": "TLS1.2",
      "cipher-suites": "A,B",
      logger: "zap",
      "log-outputs": "stderr, default,",
      "snapshot-count": "10000",
      "max-wals": "5",
      "pre-vote": "1",
    };
    assert.deepEqual(judge(flags), { refusals: [], notes: [] });
  });

  test("the log names missing features and the alternatives", () => {
    const environment = { ETCD_ENABLE_V2: "true", SYNOD_SNAPSHOT_COUNT: "50000" };
    assert.deepEqual(judge({ "enable-pprof": "true" }, environment), {
      refusals: [],
      notes: [
        {
          level: "warn",
          text: "ETCD_ENABLE_V2 is not supported: Synod has no v2 API",
        },
        {
          level: "info",
          text: "SYNOD_SNAPSHOT_COUNT has no effect: Synod decides by itself when to write snapshots and how much of the log to keep",
        },
        {
          level: "warn",
          text: "--enable-pprof is not supported: use Node.js's own profiler instead (node --inspect)",
        },
      ],
    });
  });

  test("one error lists everything that is refused, grouped by reason", () => {
    const environment = { ETCD_DISCOVERY: "https://d/1", ETCD_DISCOVERY_SRV: "d" };
    const { refusals } = judge({ "discovery-token": "t", "wal-dir": "/wal", proxy: "off" }, environment);
    assert.throws(() => throwRefusals(refusals), {
      name: "UsageError",
      message: [
        "Cannot start with these settings:",
        "ETCD_DISCOVERY, ETCD_DISCOVERY_SRV, --discovery-token: this kind of discovery is not supported; use --discover with a DNS name, or --initial-cluster",
        "--wal-dir: the log is always stored in --data-dir; remove this setting",
      ].join("\n  "),
    });
  });
});
