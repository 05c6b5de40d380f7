import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { bootstrapAlone } from "../../../../src/daemon/roles/history/sole-bootstrap.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { until } from "../../../support/until.ts";
import { FakeClock, SILENT } from "../../cluster/raft/fakes.ts";

interface Scenario {
  readonly config?: object;
  readonly term?: number;
  readonly fault?: object;
  /** The status of another server. */
  readonly peer?: object | "unreachable";
  /** Whether the other server is in the gossip pool before this one joins any address. */
  readonly isPeerKnown?: boolean;
  readonly hasGossip?: boolean;
  /** The output of a lookup, which then replaces the configured addresses. */
  readonly printed?: string;
  /** The term that a leader gives the server while it is asking its peer. */
  readonly laterTerm?: number;
  readonly absentVoters?: readonly string[];
}

async function startsCluster(scenario: Scenario): Promise<boolean> {
  const {
    config = { bootstrap: true },
    hasGossip = true,
    fault,
    peer,
    absentVoters = [],
  } = scenario;
  let { term = 0, isPeerKnown = false } = scenario;
  let hasStarted = false;
  const clock = new FakeClock();
  const { signal } = new AbortController();
  const { printed } = scenario;
  const lookups = printed === undefined ? [] : [{ kind: "exec", command: ["servers"] }];
  let joins = 0;
  const run = async () => ({ exitCode: 0, output: { retained: Buffer.from(printed ?? "") } });
  const platform = {
    clock,
    random: { bytes: Buffer.alloc },
    log: { logger: SILENT },
    web: {},
    processes: { run },
  };
  const join = async (addresses: readonly string[]) => {
    joins++;
    isPeerKnown ||= peer !== undefined && addresses.length > 0;
    return { joined: 0, errors: [] };
  };
  const parts = {
    raft: {
      fault,
      status: () => ({ term }),
      bootstrap: async () => {
        hasStarted = true;
      },
    },
    rpc: {
      call: async () => {
        if (peer === "unreachable") throw new KvorumError("unavailable", "No response");
        term = scenario.laterTerm ?? term;
        return peer;
      },
    },
    lan: hasGossip
      ? {
          join,
          member: () => undefined,
          localMember: () => ({ tags: new Map() }),
          setTags: () => {},
        }
      : undefined,
    history: {
      listAbsentPeers: () => absentVoters,
      listPeers: () => (isPeerKnown ? [{ name: "peer" }] : []),
    },
    scope: { spawn: (_name: string, run: (signal: AbortSignal) => unknown) => run(signal) },
    addresses: peer === undefined || isPeerKnown || lookups.length > 0 ? [] : ["peer"],
    lookups,
  };
  const args = [{ config, platform }, parts] as unknown as Parameters<typeof bootstrapAlone>;
  await bootstrapAlone(...args);
  if (lookups.length > 0) await until("the lookup", () => hasStarted || joins > 1);
  await clock.settle();
  return hasStarted;
}

describe("bootstrapping a single server", () => {
  it("starts a cluster if the server has no peers or only empty ones", async () => {
    assert.equal(await startsCluster({}), true);
    assert.equal(await startsCluster({ config: { devMode: true } }), true);
    assert.equal(await startsCluster({ peer: { empty: true } }), true);
  });

  it("asks the servers that a lookup finds, and starts a cluster if it finds none", async () => {
    assert.equal(await startsCluster({ peer: { empty: false }, printed: "127.0.0.2" }), false);
    assert.equal(await startsCluster({ printed: "" }), true);
  });

  const obstacles: Record<string, Scenario> = {
    "bootstrap is not set": { config: {} },
    "the server has a log": { term: 1 },
    "the server's files are damaged": { fault: { kind: "damaged" } },
    "a server at a join address has data": { peer: { empty: false } },
    "a member of the pool has data": { peer: { empty: false }, isPeerKnown: true },
    "a peer's files are damaged": { peer: { empty: true, condition: { kind: "damaged" } } },
    "a peer has data and gossip is disabled": { peer: { empty: false }, hasGossip: false },
    "a leader contacts the server meanwhile": { peer: { empty: true }, laterTerm: 1 },
    "a live peer does not respond": { peer: "unreachable" },
    "a previous voter is not running": { absentVoters: ["voter"] },
    "one previous voter is empty and another is not running": {
      peer: { empty: true },
      absentVoters: ["voter"],
    },
    "one previous voter is in the pool and another is not running": {
      peer: { empty: true },
      isPeerKnown: true,
      absentVoters: ["voter"],
    },
  };
  for (const [name, scenario] of Object.entries(obstacles))
    it(`starts no cluster if ${name}`, async () => {
      assert.equal(await startsCluster(scenario), false);
    });
});
