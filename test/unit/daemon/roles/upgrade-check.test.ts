import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { RaftConfigurationServer } from "../../../../src/cluster/raft/index.ts";
import { DeadlineScheduler } from "../../../../src/cluster/rpc/deadlines.ts";
import type { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { OutdatedServers } from "../../../../src/cluster/rpc/outdated-servers.ts";
import { checkUpgradeIsSupported } from "../../../../src/daemon/roles/upgrade-check.ts";
import { type Logger, realClock } from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { LOG_VERSION, PREVIOUS_RELEASE } from "../../../../src/model/index.ts";
import { testNodeId } from "../../cluster/rpc/helpers.ts";

interface Peer {
  readonly logVersion: number;
  readonly release?: string;
  /** The version to which the peer's cluster has been raised. */
  readonly clusterVersion?: number;
}

const PREVIOUS = PREVIOUS_RELEASE.logVersion;
const DOWN = undefined;
const SUPPORTED: Peer = { logVersion: PREVIOUS, release: PREVIOUS_RELEASE.name };
const SAME_FORMAT: Peer = { logVersion: PREVIOUS, release: "0.7.0" };
const OLDER_FORMAT: Peer = { logVersion: 0 };
const REFUSAL = { code: "config", message: /"s1" is older than .* can still open its data/ };

const upgradedTo = (clusterVersion: number): Peer => ({ logVersion: LOG_VERSION, clusterVersion });

/** Runs the check of the server `s0`, whose data has `ownLogVersion`, beside `s1`, `s2` and so on. */
async function check(ownLogVersion: number, peers: readonly (Peer | undefined)[]): Promise<void> {
  using deadlines = new DeadlineScheduler(realClock);
  const logger = { error: () => undefined, debug: () => undefined } as unknown as Logger;
  const outdatedServers = new OutdatedServers(realClock, deadlines, logger);
  const identify = (at: number) => ({ id: testNodeId(at), name: `s${at}`, address: `${at}` });
  const servers = [DOWN, ...peers].map((_peer, at) => identify(at));
  const unreachable = new KvorumError("unavailable", "Cannot reach the server");
  const rpc = {
    self: identify(0),
    outdatedServers,
    async greet(address: string): Promise<void> {
      const { logVersion, release } = peers[Number(address) - 1] ?? assert.fail(unreachable);
      const hello = { ...identify(Number(address)), purpose: "cluster", datacenter: "" } as const;
      const link = { logVersion, isOutdated: logVersion < PREVIOUS };
      if (outdatedServers.check(hello, link) !== undefined) throw unreachable;
      // The answer arrives after the handshake has ended.
      const call = () => new Promise((resolve) => setImmediate(resolve, { release }));
      outdatedServers.verifyRelease({ logVersion, closed: false, call, fail: () => {} }, hello);
    },
    call: async ({ address }: RaftConfigurationServer) =>
      peers[Number(address) - 1]?.clusterVersion ?? assert.fail(unreachable),
  };
  await checkUpgradeIsSupported({
    storage: { logVersion: ownLogVersion },
    raft: { status: () => ({ configuration: { servers } }) as never },
    rpc: rpc as unknown as RpcTransport,
    lan: undefined,
    clock: realClock,
  });
}

describe("the first start of an upgraded server", () => {
  it("succeeds beside servers of the previous and the current release", () =>
    check(PREVIOUS, [SUPPORTED, upgradedTo(PREVIOUS)]));

  it("succeeds while all other servers are down", () => check(1, [DOWN, DOWN]));

  it("fails beside an older release that has the previous data format", () =>
    assert.rejects(check(PREVIOUS, [SAME_FORMAT, SUPPORTED]), REFUSAL));

  it("fails beside a release with an older data format", () =>
    assert.rejects(check(PREVIOUS - 1, [OLDER_FORMAT, DOWN]), REFUSAL));

  it("fails if another server is upgraded, but the cluster's format has not risen", async () => {
    await assert.rejects(check(PREVIOUS, [SAME_FORMAT, upgradedTo(PREVIOUS)]), REFUSAL);
    await assert.rejects(check(1, [OLDER_FORMAT, upgradedTo(PREVIOUS - 1)]), REFUSAL);
  });

  it("succeeds beside a leftover of an upgrade that the others have made", async () => {
    await check(PREVIOUS, [SAME_FORMAT, upgradedTo(LOG_VERSION)]);
    await check(PREVIOUS - 1, [OLDER_FORMAT, upgradedTo(PREVIOUS)]);
  });
});
