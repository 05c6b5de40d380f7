import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { describe, it } from "node:test";
import {
  buildClientTags,
  buildLanServerTags,
  CLUSTER_ID_TAG,
  createLanMergeGuard,
  type GossipService,
} from "../../../../src/cluster/gossip/index.ts";
import { freeLoopback } from "../../../support/addresses.ts";
import { cannotRun, HAS_LOOPBACK_RANGE, LOOPBACK_RANGE } from "../../../support/missing.ts";
import { startTestMember, type TestGossipMember } from "./support/pools.ts";

const KEY = randomBytes(32);

/** Starts a gossip member with client tags, or with server tags if `cluster` is set. */
async function agent(
  name: string,
  bind: string,
  { cluster, key }: { readonly cluster?: string; readonly key?: Uint8Array } = {},
): Promise<TestGossipMember> {
  const about = { datacenter: "dc1", id: randomUUID() };
  let pool: GossipService | undefined;
  const tags =
    cluster === undefined
      ? buildClientTags(about)
      : new Map([...buildLanServerTags({ ...about, port: 8300 }), [CLUSTER_ID_TAG, cluster]]);
  const encryption = key === undefined ? undefined : { keys: [key] };
  const own = await startTestMember({
    name,
    bind: `${bind}:8301`,
    tags,
    guard: createLanMergeGuard({ ...about, name, pool: () => pool }),
    encryption,
  });
  pool = own.gossip;
  return own;
}

describe("two clusters of one datacenter", () => {
  for (const [keys, first, second] of [
    ["no keys", undefined, undefined],
    ["equal keys", KEY, KEY],
    ["different keys", KEY, randomBytes(32)],
  ] as const)
    it(`stay separate with ${keys}, regardless of join direction [slow]`, async () => {
      const net = await freeLoopback();
      await using a = await agent("server-a", `${net}.1`, {
        cluster: "a",
        ...(first && { key: first }),
      });
      await using b = await agent("server-b", `${net}.2`, {
        cluster: "b",
        ...(second && { key: second }),
      });
      await using client = await agent("client-b", `${net}.3`, { ...(second && { key: second }) });
      assert.equal((await client.gossip.join([`${net}.2`])).joined, 1);

      for (const [from, to] of [
        [a, `${net}.2`],
        [a, `${net}.3`],
        [b, `${net}.1`],
        [client, `${net}.1`],
      ] as const)
        assert.equal((await from.gossip.join([to])).joined, 0);

      assert.deepEqual(
        a.gossip.members().map(({ name }) => name),
        ["server-a"],
      );
      assert.deepEqual(
        b.gossip.members().map(({ name }) => name),
        ["client-b", "server-b"],
      );
    });

  it("admit a server without a cluster ID, and accept an ID change after a snapshot restore", async (t) => {
    if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
    const net = await freeLoopback();
    await using a = await agent("server-a", `${net}.1`, { cluster: "a" });
    await using fresh = await agent("fresh", `${net}.2`);
    assert.equal((await fresh.gossip.join([`${net}.1`])).joined, 1);
    a.gossip.setTags(new Map([...a.gossip.localMember().tags, [CLUSTER_ID_TAG, "restored"]]));
    const seen = (): string | undefined =>
      fresh.gossip.member("server-a")?.tags.get(CLUSTER_ID_TAG);
    while (seen() !== "restored") await new Promise((resolve) => setTimeout(resolve, 20));
    assert.equal(seen(), "restored");
  });
});
