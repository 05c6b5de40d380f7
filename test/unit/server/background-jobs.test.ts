import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as nextTick } from "node:timers/promises";
import { DeadlineScheduler } from "../../../src/cluster/rpc/index.ts";
import { JobSupervisor } from "../../../src/lib/platform/index.ts";
import { MetricsRegistry } from "../../../src/lib/platform/metrics/metrics.ts";
import { utf8ToByteString } from "../../../src/lib/util/byte-string.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import { type AclChange, SAFE_TO_REPEAT, type Session } from "../../../src/model/index.ts";
import { CommandTimers } from "../../../src/server/command-timers.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { deleteAuthMethod } from "../../../src/server/endpoints/acl/methods.ts";
import { deletePolicy } from "../../../src/server/endpoints/acl/policies.ts";
import { writeAclInBatches } from "../../../src/server/endpoints/acl/write.ts";
import { StaleTokenFinder } from "../../../src/server/leader/access.ts";
import { SessionTimers } from "../../../src/server/leader/session-ttl.ts";
import { TombstoneGc } from "../../../src/server/leader/tombstone-gc.ts";
import {
  MAX_ACL_BATCH_CHANGES,
  MAX_SESSION_DESTROYS_IN_FLIGHT,
  TOMBSTONE_GRANULARITY_MS,
  TOMBSTONE_TTL_MS,
} from "../../../src/server/limits.ts";
import { createServerMetrics } from "../../../src/server/metrics.ts";
import { decodeCommand } from "../../../src/server/state/command-codec.ts";
import { type Command, encodeCommand, StateStore } from "../../../src/server/state/index.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { until } from "../../support/until.ts";
import { applyAclChanges, putPolicy, putToken } from "./access/acl-store.ts";

const IDS = Array.from(
  { length: 3 * MAX_ACL_BATCH_CHANGES + 1 },
  (_, at) => `00000000-0000-4000-8000-${String(at).padStart(12, "0")}`,
);

/** A leader whose log applies each proposal in the next event-loop tick. */
class FakeLeader {
  readonly clock = new ManualClock();
  readonly metrics = new MetricsRegistry({
    clock: this.clock,
    prefix: "consul",
    hostName: undefined,
  });
  readonly state = new StateStore({
    pause: async () => undefined,
    observer: new CommandTimers(this),
  });
  readonly proposed: Command[] = [];
  readonly context: ServerContext;
  inFlight = 0;
  beforeApply = (): void => undefined;

  constructor() {
    const propose = async (data: Uint8Array): Promise<unknown> => {
      this.proposed.push(decodeCommand(data) as Command);
      this.inFlight += 1;
      await nextTick();
      this.inFlight -= 1;
      this.beforeApply();
      return this.state.apply(this.state.lastIndex + 1, data);
    };
    this.context = {
      state: this.state,
      settings: { sessionTtlMinMs: 0 },
      platform: { clock: this.clock, jobs: new JobSupervisor(this.clock) },
      metrics: createServerMetrics(this.metrics),
      logger: { debug: () => undefined },
      logVersions: { hasMinimum: true },
      quota: { reserve: () => 0, release: () => undefined },
      raft: { propose },
    } as unknown as ServerContext;
  }

  get largestAclBatch(): number {
    const sizes = this.proposed.map(({ type, body }) =>
      type === "acl.write" ? body.changes.length : 0,
    );
    return Math.max(...sizes);
  }

  writeAndDeleteKey(name: string): void {
    const key = utf8ToByteString(name);
    const writes = [
      { verb: "set", key, value: new Uint8Array(), flags: 0n },
      { verb: "delete", key },
    ];
    for (const body of writes)
      this.state.apply(
        this.state.lastIndex + 1,
        encodeCommand({ type: "kv.write", body: body as never }),
      );
  }
}

/** Runs a generator, and returns its result with the number of its steps. */
function runCounted<T>(work: Generator<void, T>): { readonly value: T; readonly steps: number } {
  for (let steps = 0; ; steps++) {
    const step = work.next();
    if (step.done === true) return { value: step.value, steps };
  }
}

describe("bulk ACL changes", () => {
  it("unlink a deleted policy in small batches, despite a concurrent edit", async () => {
    const leader = new FakeLeader();
    const { state } = leader;
    const tokens = IDS.map((id) => putToken(id, { policies: [{ id: "p" }, { id: "q" }] }));
    applyAclChanges(state, [putPolicy("p"), putPolicy("q"), ...tokens]);
    leader.beforeApply = () => {
      if (leader.proposed.length === 1) applyAclChanges(state, tokens.slice(0, 1));
    };
    await deletePolicy(leader.context, SAFE_TO_REPEAT, "p");
    const countLinks = (id: string): number => state.acl.linkedTo("aclTokens", "policy", id).length;
    assert.equal(state.acl.get("aclPolicies", "p").value, undefined);
    assert.deepEqual([countLinks("p"), countLinks("q")], [0, IDS.length]);
    assert.equal(leader.largestAclBatch, MAX_ACL_BATCH_CHANGES);
  });

  it("delete the tokens of an auth method in small batches", async () => {
    const leader = new FakeLeader();
    const method = { table: "aclAuthMethods", seen: 0, put: { id: "m", type: "jwt" } } as AclChange;
    applyAclChanges(leader.state, [method, ...IDS.map((id) => putToken(id, { authMethod: "m" }))]);
    await deleteAuthMethod(leader.context, SAFE_TO_REPEAT, "m");
    assert.deepEqual(leader.state.acl.list("aclTokens").value, []);
    assert.deepEqual(leader.state.acl.list("aclAuthMethods").value, []);
    assert.equal(leader.largestAclBatch, MAX_ACL_BATCH_CHANGES);
  });

  it("find expired tokens without scanning the table, and delete them in small batches", async () => {
    const leader = new FakeLeader();
    const finder = new StaleTokenFinder(leader.state);
    applyAclChanges(
      leader.state,
      IDS.map((id) => putToken(id, { expiresAt: 1000 })),
    );
    runCounted(finder.find(0));
    applyAclChanges(leader.state, [putToken("later", { expiresAt: 2000 })]);
    assert.deepEqual(runCounted(finder.find(999)), { value: [], steps: 1 });

    const expired = runCounted(finder.find(1000)).value;
    await writeAclInBatches(leader.context, expired, new AbortController().signal);
    assert.deepEqual(
      leader.state.acl.list("aclTokens").value.map(({ id }) => id),
      ["later"],
    );
    assert.equal(leader.largestAclBatch, MAX_ACL_BATCH_CHANGES);
    assert.equal(runCounted(finder.find(2000)).value.length, 1);
  });
});

describe("SessionTimers", () => {
  it("bounds the proposals of a mass expiry, and spares a session that is renewed meanwhile", async () => {
    const leader = new FakeLeader();
    const timers = new SessionTimers(leader.context, new DeadlineScheduler(leader.clock));
    await using term = new Scope();
    timers.start(term);
    for (const id of IDS) timers.reset({ id, ttl: "1s" } as Session);
    leader.clock.advanceTo(2000);
    assert.equal(leader.inFlight, MAX_SESSION_DESTROYS_IN_FLIGHT);
    const queued = IDS.find((id) => !timers.isEnding(id));
    timers.reset({ id: queued, ttl: "1s" } as Session);
    await until("the queue is empty", () => leader.inFlight === 0);
    assert.deepEqual([leader.proposed.length, timers.size], [IDS.length - 1, 1]);
  });
});

describe("TombstoneGc", () => {
  it("reaps tombstones by their age, although leadership changes more often than the TTL", async () => {
    const leader = new FakeLeader();
    const gc = new TombstoneGc(leader.context);
    const tombstones = (): number => leader.state.tables.tombstones.rows.size;
    const leadAt = async (now: number): Promise<void> => {
      leader.clock.advanceTo(now);
      await using term = new Scope();
      gc.start(term);
      leader.clock.advanceTo(now);
      await until("no proposal is in flight", () => leader.inFlight === 0);
    };
    leader.writeAndDeleteKey("old");
    gc.hint(leader.state.lastIndex);
    await leadAt(TOMBSTONE_TTL_MS - 1);
    leader.writeAndDeleteKey("new");
    gc.hint(leader.state.lastIndex);
    assert.equal(tombstones(), 2);
    await leadAt(TOMBSTONE_TTL_MS + TOMBSTONE_GRANULARITY_MS);
    assert.equal(tombstones(), 1);
    await leadAt(2 * TOMBSTONE_TTL_MS + TOMBSTONE_GRANULARITY_MS);
    assert.equal(tombstones(), 0);
  });
});

describe("CommandTimers", () => {
  it("times each command under Consul's name and label", () => {
    const leader = new FakeLeader();
    leader.writeAndDeleteKey("a");
    applyAclChanges(leader.state, [putPolicy("p")]);
    const observed = leader.metrics
      .report()
      .Samples.filter(({ Count: count }) => count === 1)
      .map(({ Name: name, Labels: labels }) => `${name} ${labels["op"]}`);
    assert.deepEqual(observed, [
      "consul.fsm.acl.policy upsert",
      "consul.fsm.kvs set",
      "consul.fsm.kvs delete",
    ]);
  });
});
