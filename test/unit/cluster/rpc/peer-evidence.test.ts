import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { listPoorLinks } from "../../../../src/server/overview/poor-links.ts";
import { until } from "../../../support/until.ts";
import { createFakeBackend, startRpc } from "./helpers.ts";

async function connect(scope: Scope) {
  const [observer, peer] = [await startRpc(scope, 1), await startRpc(scope, 2)];
  peer.serve(createFakeBackend({}));
  const call = () => assert.rejects(observer.call(peer.self, "Status.Leader", { datacenter: "" }));
  await call();
  return { observer, peer, call };
}

describe("the error in reaching a stopped server", () => {
  for (const hasDiskFailed of [true, false])
    it(`names its disk only after a disk failure (${hasDiskFailed})`, async () => {
      await using scope = new Scope();
      const { observer, peer, call } = await connect(scope);
      if (hasDiskFailed) peer.announceDiskFailure();
      await call();
      await peer[Symbol.asyncDispose]();
      const error = await until("a dial fails", async () => {
        await call();
        return observer.getDialError(peer.self.id);
      });
      assert.equal(error.includes("its disk failed"), hasDiskFailed);
    });
});

describe("a link between servers", () => {
  it("has the kernel's counters on Linux, and none elsewhere", async () => {
    await using scope = new Scope();
    const { observer, peer, call } = await connect(scope);
    const countSent = () => observer.measureLink(peer.self.id)?.sentPackets;
    if (process.platform !== "linux") return assert.equal(countSent(), undefined);
    const before = await until("the counters are read", countSent);
    await call();
    assert.ok((countSent() ?? 0) > before);
  });

  it("is poor if it is slow or keeps losing packets, but not after a few losses", () => {
    const links: Record<string, object> = {
      slow: { roundTripMs: 900, sentPackets: 100, lostPackets: 0 },
      lossy: { roundTripMs: 1, sentPackets: 100, lostPackets: 30 },
      quiet: { roundTripMs: 40, sentPackets: 10, lostPackets: 2 },
      busy: { roundTripMs: 1, sentPackets: 10_000, lostPackets: 50 },
    };
    const servers = Object.keys(links).map((id) => ({ id }));
    const raft = { status: () => ({ configuration: { servers } }) };
    const rpc = { measureLink: (id: string) => links[id] };
    assert.deepEqual(listPoorLinks({ raft, rpc } as never), [
      { id: "slow", roundTripMs: 900, lostPercent: 0 },
      { id: "lossy", roundTripMs: 1, lostPercent: 30 },
    ]);
  });
});
