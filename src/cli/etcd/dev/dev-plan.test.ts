// The ports of the replicas of `synod dev`, and settings that are refused before anything starts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { UsageError } from "../../failures.js";
import { type DevFlags, planDev } from "./dev-plan.js";

const FLAGS: DevFlags = { replicas: 3, clientPort: 2379, peerPort: 2380, portStep: 10_000, dataDir: "d" };

function portsOf(flags: Partial<DevFlags>): string[] {
  return planDev({ ...FLAGS, ...flags }).map(({ clientUrl, peerUrl }) =>
    [clientUrl, peerUrl].map((url) => new URL(url).port).join("/"),
  );
}

test("the ports of each replica are one step higher than those of the previous one", () => {
  assert.deepEqual(portsOf({}), ["2379/2380", "12379/12380", "22379/22380"]);
  assert.deepEqual(portsOf({ portStep: 2 }), ["2379/2380", "2381/2382", "2383/2384"]);
  assert.deepEqual(portsOf({ portStep: 1, peerPort: 2382 }), ["2379/2382", "2380/2383", "2381/2384"]);
  assert.deepEqual(portsOf({ replicas: 7, portStep: 100 }).at(-1), "2979/2980");
});

test("the error names a port that two replicas would share", () => {
  const refusal = (flags: Partial<DevFlags>): string => {
    try {
      return portsOf(flags).join();
    } catch (error) {
      assert(error instanceof UsageError);
      return error.message;
    }
  };
  assert.match(
    refusal({ portStep: 1 }),
    /^port 2380 would be both the client port of member 2 and the peer port of member 1;/,
  );
  assert.match(
    refusal({ clientPort: 3000, peerPort: 2980, portStep: 10 }),
    /^port 3000 would be both the client port of member 1 and the peer port of member 3;/,
  );
  assert.match(refusal({ peerPort: 2379 }), /^port 2379 would be both/);
  assert.match(refusal({ replicas: 8 }), /--client-port 2379: member 8 would need port 72379, .* 65535/);
  assert.match(refusal({ peerPort: 65_000, portStep: 300 }), /--peer-port 65000: .* 65600/);
  assert.match(refusal({ portStep: 0 }), /--port-step 0/);
});
