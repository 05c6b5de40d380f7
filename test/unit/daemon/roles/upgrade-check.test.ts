import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PSK_TAG } from "../../../../src/cluster/gossip/index.ts";
import type { RaftConfigurationServer } from "../../../../src/cluster/raft/index.ts";
import type { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { OutdatedServers } from "../../../../src/cluster/rpc/outdated-servers.ts";
import { checkUpgradeIsSupported } from "../../../../src/daemon/roles/upgrade-check.ts";
import { ConnectError, type Logger, realClock } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { LOG_VERSION, PREVIOUS_RELEASE } from "../../../../src/model/index.ts";
import { testNodeId } from "../../cluster/rpc/helpers.ts";

interface Peer {
  readonly logVersion: number;
  /** The version to which the peer's cluster has been raised. */
  readonly clusterVersion?: number;
  /** Gossip lists a stopped peer as alive. A faulty one drops its connections. */
  readonly state?: "stopped" | "faulty";
}

const PREVIOUS = PREVIOUS_RELEASE.logVersion;
const OLD = PREVIOUS - 1;
const SUPPORTED: Peer = { logVersion: PREVIOUS };
const OUTDATED: Peer = { logVersion: OLD };
const DOWN: Peer = { logVersion: OLD, state: "stopped" };
const REFUSAL = { code: "config", message: /"s1" is older than .* can still open its data/ };

const upgradedTo = (clusterVersion: number): Peer => ({ logVersion: LOG_VERSION, clusterVersion });

/** Runs the check of the server `s0`, whose data has `ownLogVersion`, beside `s1`, `s2` and so on. */
async function runCheck(
  ownLogVersion: number,
  peers: readonly Peer[],
  hasKey: boolean,
): Promise<void> {
  const logger = { error: () => undefined, debug: () => undefined } as unknown as Logger;
  const outdatedServers = new OutdatedServers(realClock, logger);
  const identify = (at: number) => ({ id: testNodeId(at), name: `s${at}`, address: `${at}` });
  const all = [upgradedTo(ownLogVersion), ...peers];
  const servers = all.map((_peer, at) => identify(at));
  const members = all.map(({ logVersion }, at) => {
    const tags = new Map<string, string>([["id", testNodeId(at)]]);
    if (hasKey && logVersion >= PREVIOUS) tags.set(PSK_TAG, "1");
    return { name: `s${at}`, status: "alive", tags };
  });
  const dropped = new KvorumError("unavailable", "Cannot reach the server: connection closed");
  const rpc = {
    self: identify(0),
    outdatedServers,
    async greet(address: string): Promise<void> {
      const { logVersion, state } = all[Number(address)] ?? assert.fail();
      if (state === "stopped") throw new ConnectError(address, "connection refused");
      const isOutdated = logVersion < PREVIOUS;
      if (state === "faulty" || (hasKey && isOutdated)) throw dropped;
      if (outdatedServers.check(identify(Number(address)), isOutdated) !== undefined) throw dropped;
    },
    call: async ({ address }: RaftConfigurationServer) =>
      all[Number(address)]?.clusterVersion ?? assert.fail(dropped),
  };
  await checkUpgradeIsSupported({
    storage: { logVersion: ownLogVersion },
    raft: { status: () => ({ configuration: { servers } }) as never },
    rpc: rpc as unknown as RpcTransport,
    lan: { encrypted: hasKey, members: () => members as never },
    clock: realClock,
  });
}

for (const hasKey of [false, true])
  describe(`the first start of an upgraded server ${hasKey ? "with" : "without"} a gossip key`, () => {
    const check = (ownLogVersion: number, peers: readonly Peer[]) =>
      runCheck(ownLogVersion, peers, hasKey);

    it("succeeds beside servers of the previous and the current release", () =>
      check(OLD, [SUPPORTED, upgradedTo(OLD)]));

    it("succeeds while all other servers are down", () => check(1, [DOWN, DOWN]));

    it("succeeds if a server of the previous release drops the connection", () =>
      check(OLD, [{ ...SUPPORTED, state: "faulty" }, DOWN]));

    it("fails beside an older release", () =>
      assert.rejects(check(OLD, [OUTDATED, DOWN]), REFUSAL));

    it("fails if another server is upgraded, but the cluster's format has not risen", () =>
      assert.rejects(check(OLD, [OUTDATED, upgradedTo(OLD)]), REFUSAL));

    it("succeeds beside a leftover of an upgrade that it or the others have made", async () => {
      await check(PREVIOUS, [OUTDATED, DOWN]);
      await check(OLD, [OUTDATED, upgradedTo(PREVIOUS)]);
    });
  });
