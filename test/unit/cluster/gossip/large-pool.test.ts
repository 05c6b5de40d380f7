import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type GossipService,
  LAN_TIMING,
  type MergeGuard,
  startGossip,
  watchSelectedMembers,
} from "../../../../src/cluster/gossip/index.ts";
import { GossipPool } from "../../../../src/cluster/gossip/pool.ts";
import { StreamReader } from "../../../../src/cluster/gossip/wire/envelope.ts";
import { encodeStreamMessage } from "../../../../src/cluster/gossip/wire/memberlist.ts";
import { GossipMemberSource } from "../../../../src/daemon/roles/membership/member-source.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import {
  buildSyntheticNode,
  SyntheticMemberNetwork,
} from "../../../support/gossip/synthetic-members.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { TestNode } from "./core/node.ts";

const SIZE = 200;

const buildNodes = (count: number) =>
  Array.from({ length: count }, (_, at) => buildSyntheticNode(at));

/** Starts a pool on a clock that only the test advances. `merge` hands it a peer's list. */
async function startPool(scope: Scope, guard?: MergeGuard) {
  const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
  const clock = new ManualClock();
  const { network } = new SyntheticMemberNetwork(platform.network);
  const settings = { name: "own", bind: "127.0.0.1:0", label: "lan", timing: LAN_TIMING };
  const pool: GossipService = scope.use(
    await startGossip(
      { ...settings, tags: new Map(), ...(guard && { guard }) },
      { ...platform, clock, network },
    ),
  );
  const merge = (nodes: ReturnType<typeof buildNodes>): void => {
    assert.ok(pool instanceof GossipPool);
    pool.onStream({ kind: "push-pull", join: true, nodes, userState: new Uint8Array() }).after?.();
  };
  return { pool, clock, merge };
}

describe("a large pool", () => {
  it("asks the guard only about the records of a push/pull that are new", async () => {
    await using scope = new Scope();
    const asked: string[] = [];
    const { merge } = await startPool(scope, { refuse: ({ name }) => void asked.push(name) });
    merge(buildNodes(SIZE));
    asked.length = 0;
    const moved = { ...buildSyntheticNode(1), port: 9 };
    const retagged = { ...buildSyntheticNode(2, 2), incarnation: 1 };
    merge([buildSyntheticNode(0, 2), moved, retagged, ...buildNodes(SIZE + 1).slice(3)]);
    assert.deepEqual([...new Set(asked)], ["node-0", "node-1", "node-2", `node-${SIZE}`]);
  });

  it("rescans the members only for an event about a selected one", async () => {
    await using scope = new Scope();
    const { pool, merge } = await startPool(scope);
    const lists: (readonly string[])[] = [];
    using _ = watchSelectedMembers(
      pool,
      ({ name, tags }) => (tags.get("run") === "2" ? name : undefined),
      (names) => lists.push(names),
    );
    merge(buildNodes(SIZE));
    merge([buildSyntheticNode(7, 2)]);
    pool.declareDead("node-8");
    merge([buildSyntheticNode(7, 3)]);
    assert.deepEqual(lists, [[], ["node-7"], []]);
  });

  it("gives a server the same list until a member changes, even if one has failed", async () => {
    await using scope = new Scope();
    const { pool, clock, merge } = await startPool(scope);
    const source = new GossipMemberSource({ lan: pool, wan: undefined }, "dc1", clock);
    merge(buildNodes(SIZE));
    pool.declareDead("node-0");
    const before = source.members();
    clock.advanceTo(clock.now() + 100);
    assert.equal(source.members(), before);
    // No event announces that a member is leaving.
    await pool.forceLeave("node-1");
    const changed = source.members().filter((member) => !before.includes(member));
    assert.deepEqual(
      changed.map(({ name, status }) => `${name} ${status}`),
      ["node-1 leaving"],
    );
  });

  for (const [title, peers, count, broadcasts] of [
    ["is not rebroadcast by a lone node that joins it", "", SIZE, 0],
    ["is rebroadcast by a member of another pool", "a", SIZE, SIZE],
    ["differs from a small one, which a lone node rebroadcasts", "", 5, 5],
  ] as const)
    it(title, () => {
      const node = new TestNode(peers);
      node.step({ kind: "merge", join: true, nodes: buildNodes(count) });
      assert.equal(node.core.aliveCount, 1 + peers.length + count);
      assert.equal(node.core.queued, broadcasts);
    });

  it("is decoded from an unencrypted stream that arrives in small packets [slow]", () => {
    const nodes = buildNodes(5_000);
    const bytes = encodeStreamMessage({
      kind: "push-pull",
      join: false,
      nodes,
      userState: new Uint8Array(3_000),
    });
    const reader = new StreamReader({ keys: [], verify: false });
    let message: ReturnType<StreamReader["push"]>;
    for (let at = 0; at < bytes.length; at += 1_400)
      message = reader.push(bytes.subarray(at, at + 1_400), false);
    assert.ok(message?.kind === "push-pull");
    assert.deepEqual(encodeStreamMessage(message), bytes);
  });
});
