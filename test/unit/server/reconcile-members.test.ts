import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { JobSupervisor } from "../../../src/lib/platform/index.ts";
import { asNodeId } from "../../../src/lib/util/ids.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import type { Member } from "../../../src/server/interfaces.ts";
import { MemberReconciler } from "../../../src/server/leader/reconcile-members.ts";
import { MEMBER_RECONCILE_INTERVAL_MS } from "../../../src/server/limits.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { UNLIMITED_QUOTA } from "../../support/unlimited-quota.ts";
import { until } from "../../support/until.ts";
import { StoreHarness } from "./state/harness.ts";

const OLD = asNodeId("aaaaaaaa-0000-0000-0000-000000000001");
const NEW = asNodeId("bbbbbbbb-0000-0000-0000-000000000002");

const noop = (): void => {};

function member(id: Member["id"]): Member {
  const rest = {
    voter: false,
    failedAtMs: 0,
    version: "1.8.7",
    expect: 0,
    bootstrap: false,
  } as const;
  return { id, name: "n1", address: "10.0.0.1:8301", server: false, status: "alive", ...rest };
}

/** Creates a reconciler whose proposals are applied at once, each after `beforeApply`. */
function createReconciler(bench: StoreHarness, members: readonly Member[], beforeApply = noop) {
  const clock = new ManualClock();
  const peers: { id: string }[] = [];
  const warnings: unknown[] = [];
  const syncRequests: string[] = [];
  const runs: number[] = [];
  const syncListeners: ((name: string) => void)[] = [];
  const context = {
    quota: UNLIMITED_QUOTA,
    settings: { datacenter: "dc1", nodeName: "s1" },
    platform: { clock, jobs: new JobSupervisor(clock) },
    logger: { info: noop, warn: (...words: unknown[]) => warnings.push(words) },
    metrics: {
      reconcile: { observe: (ms: number) => runs.push(ms) },
      reconcileMember: { observe: noop },
    },
    state: bench.store,
    logVersions: { hasMinimum: true },
    members: {
      pooled: true,
      members: () => members,
      servers: () => [],
      requestSync: (names: readonly string[]) => syncRequests.push(...names),
      onSync(listener: (name: string) => void) {
        syncListeners.push(listener);
        return { [Symbol.dispose]: noop };
      },
      onChange: () => ({ [Symbol.dispose]: noop }),
    },
    raft: {
      status: () => ({ configuration: { servers: peers } }),
      async propose(command: Uint8Array): Promise<unknown> {
        beforeApply();
        bench.index += 1;
        const result = bench.store.apply(bench.index, command);
        bench.store.applied(bench.index);
        return result;
      },
    },
  };
  // The context is a stub with only what the reconciler needs.
  const reconciler = new MemberReconciler(context as unknown as ServerContext);
  const reportSync = (name: string): void => {
    for (const listener of syncListeners) listener(name);
  };
  return { reconciler, clock, peers, warnings, syncRequests, reportSync, runs };
}

/**
 * Reconciles one member. If `hasAgent` is set, the member's agent registers itself just before the
 * leader's registration of that member is applied.
 */
async function reconcile(
  bench: StoreHarness,
  id: Member["id"],
  hasAgent = true,
  others: readonly Member[] = [],
  whileRunning?: (clock: ManualClock, peers: { id: string }[]) => Promise<void>,
): Promise<void> {
  const registerAgent = (): void => {
    const isUnregistered =
      bench.store.health.node("n1").value.length === 0 &&
      bench.store.catalog.node("n1").value === undefined;
    if (isUnregistered && hasAgent)
      bench.node("n1", { id, address: "10.0.0.1", meta: { rack: "r7" } });
  };
  const members = [...others, member(id)];
  const { reconciler, clock, peers, warnings } = createReconciler(bench, members, registerAgent);
  const term = new Scope();
  if (whileRunning === undefined) reconciler.trigger(term);
  else {
    reconciler.start(term);
    clock.advanceTo(clock.now() + 1);
  }
  await until(
    "the member is registered",
    () =>
      warnings.length > 0 ||
      bench.store.health.node("n1").value.some(({ status }) => status === "passing"),
  );
  assert.deepEqual(warnings, []);
  await whileRunning?.(clock, peers);
  await term[Symbol.asyncDispose]();
}

describe("MemberReconciler", () => {
  it("scans a large pool once for a burst of member events", async () => {
    const members = Array.from(
      { length: 2_000 },
      (_, at): Member => ({ ...member(OLD), name: `n${at}`, status: "leaving" }),
    );
    const { reconciler, clock, runs } = createReconciler(new StoreHarness(), members);
    await using term = new Scope();
    for (let event = 0; event < 20; event++) {
      reconciler.trigger(term);
      await setImmediate();
      clock.advanceTo(clock.now() + 1);
    }
    assert.equal(runs.length, 1);
    clock.advanceTo(clock.now() + 100);
    await until("the later events are handled", () => runs.length === 2);
  });

  for (const [title, status, ttl, isKept] of [
    ["keeps a removed dead server that has a TTL session", "critical", "120s", true],
    ["deregisters a removed dead server whose session has no TTL", "critical", "", false],
    ["deregisters a server that left, even with a TTL session", "passing", "120s", false],
  ] as const)
    it(title, async () => {
      const bench = new StoreHarness();
      bench.service("consul", { node: "s2" });
      bench.check("serfHealth", { node: "s2", status });
      bench.session({ node: "s2", ttl, nodeChecks: [] });
      await reconcile(bench, NEW, false, [
        { ...member(OLD), name: "s2", server: true, status: "left" },
      ]);
      assert.equal(bench.store.catalog.node("s2").value !== undefined, isKept);
      assert.equal(bench.store.sessions.node("s2").value.length, isKept ? 1 : 0);
    });

  for (const [title, meta, remaining] of [
    ["removes a server's consul service once its agent is a client", { raft_version: "3" }, 0],
    ["keeps a client's own service named consul", {}, 1],
  ] as const)
    it(title, async () => {
      const bench = new StoreHarness();
      bench.service("consul", { node: "n1", meta });
      await reconcile(bench, NEW, false);
      assert.equal(bench.store.catalog.nodeServices("n1").value?.services.length, remaining);
    });

  it("registers the consul service of a server only once Raft has added it", async () => {
    const bench = new StoreHarness();
    const server = { ...member(OLD), name: "s2", server: true };
    const countServices = () => bench.store.catalog.nodeServices("s2").value?.services.length;
    await reconcile(bench, NEW, false, [server], async (clock, peers) => {
      await setImmediate();
      assert.equal(countServices(), 0);
      peers.push({ id: OLD });
      clock.advanceTo(clock.now() + 2_000);
      await setImmediate();
      assert.equal(countServices(), 1);
    });
  });

  it("registers a live member again if its node was deregistered by a client", async () => {
    const bench = new StoreHarness();
    await reconcile(bench, NEW, false, [], async (clock) => {
      const runFullReconciliation = async (): Promise<void> => {
        const end = clock.now() + MEMBER_RECONCILE_INTERVAL_MS + 2_000;
        while (clock.now() < end) {
          clock.advanceTo(clock.now() + 1_000);
          await setImmediate();
        }
      };
      await runFullReconciliation();
      bench.run("catalog.deregister", { node: "n1", serviceId: "", checkId: "" });
      await runFullReconciliation();
      assert.equal(bench.store.catalog.node("n1").value?.id, NEW);
    });
  });

  it("preserves the metadata of an agent that registers concurrently with the leader", async () => {
    const bench = new StoreHarness();
    await reconcile(bench, NEW);
    assert.deepEqual(bench.store.catalog.node("n1").value?.meta, { rack: "r7" });
  });

  it("preserves the agent's metadata when its node takes over another node's name", async () => {
    const bench = new StoreHarness();
    bench.node("n1", { id: OLD, address: "10.0.0.9", meta: { rack: "r1" } });
    await reconcile(bench, NEW);
    const { id, address, meta } = bench.store.catalog.node("n1").value ?? assert.fail();
    assert.deepEqual([id, address, meta], [NEW, "10.0.0.1", { rack: "r7" }]);
  });

  it("registers no metadata or tagged addresses for a plain Serf agent", async () => {
    const bench = new StoreHarness();
    await reconcile(bench, NEW, false);
    const { address, taggedAddresses, meta } =
      bench.store.catalog.node("n1").value ?? assert.fail();
    assert.deepEqual([address, taggedAddresses, meta], ["10.0.0.1", undefined, undefined]);
  });
});

describe("a failed member that is alive again", () => {
  function startLeader(term: Scope, hasService = true) {
    const bench = new StoreHarness();
    if (hasService) bench.service("web", { node: "n1" });
    const members: Member[] = [];
    const { reconciler, clock, ...rest } = createReconciler(bench, members);
    const failAndReturn = (): void => {
      bench.check("serfHealth", { node: "n1", status: "critical" });
      members[0] = member(NEW);
    };
    failAndReturn();
    reconciler.start(term);
    /** Lets time pass in small steps, and returns the status of the node. */
    const runUntil = async (ms: number) => {
      do {
        clock.advanceTo(Math.min(ms, clock.now() + 100));
        await setImmediate();
      } while (clock.now() < ms);
      return bench.store.health.node("n1").value[0]?.status;
    };
    return { runUntil, failAndReturn, reconciler, ...rest };
  }

  it("stays critical until its agent has synced, which the leader requests once", async () => {
    await using term = new Scope();
    const { runUntil, syncRequests, reportSync } = startLeader(term);
    assert.equal(await runUntil(2_200), "critical");
    assert.deepEqual(syncRequests, ["n1"]);
    reportSync("n1");
    assert.equal(await runUntil(2_300), "passing");
  });

  it("stays critical again after a second failure, despite the earlier sync", async () => {
    await using term = new Scope();
    const { runUntil, failAndReturn, reconciler, reportSync } = startLeader(term);
    await runUntil(100);
    reportSync("n1");
    assert.equal(await runUntil(10_000), "passing");
    failAndReturn();
    reconciler.trigger(term);
    assert.equal(await runUntil(12_000), "critical");
    assert.equal(await runUntil(15_000), "passing");
  });

  it("is marked healthy at once if its agent synced before gossip saw it return", async () => {
    await using term = new Scope();
    const { runUntil, reportSync } = startLeader(term);
    reportSync("n1");
    assert.equal(await runUntil(100), "passing");
  });

  it("is marked healthy after a few seconds if its agent reports no sync", async () => {
    await using term = new Scope();
    assert.equal(await startLeader(term).runUntil(5_000), "passing");
  });

  it("is marked healthy at once if it has no services", async () => {
    await using term = new Scope();
    assert.equal(await startLeader(term, false).runUntil(100), "passing");
  });
});
