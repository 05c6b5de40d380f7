import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { createRealPlatform, parseAddress } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { cannotRun, HAS_LOOPBACK_RANGE, LOOPBACK_RANGE } from "../../../support/missing.ts";
import { testNodeId } from "./helpers.ts";

describe("the source address of an RPC connection", () => {
  for (const [bind, datacenter, expected] of [
    ["127.0.0.12:8301", "dc1", "127.0.0.12"],
    ["127.0.0.12:8301", "dc2", "127.0.0.13"],
    ["0.0.0.0:8301", "dc1", "127.0.0.1"],
    ["[::1]:8301", "dc1", "127.0.0.1"],
    ["192.0.2.1:8301", "dc1", "127.0.0.1"],
  ] as const)
    it(`is ${expected} for ${datacenter} if the LAN pool is bound to ${bind}`, async (t) => {
      if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
      await using scope = new Scope();
      const noop = (): void => undefined;
      const platform = createRealPlatform(scope, { log: { level: "error", write: noop } });
      let source = "";
      const { address } = scope.use(
        await platform.network.listen("127.0.0.1:0", (connection) => {
          source = parseAddress(connection.remote).host;
          return { onData: () => connection.destroy(), onDrain: noop, onClose: noop };
        }),
      );
      const pools = { lan: { bind }, wan: { bind: "127.0.0.13:8302" } };
      const self = { id: testNodeId(1), name: "c", datacenter: "dc1", bind: "", advertise: "" };
      const rpc = scope.use(await RpcTransport.start({ ...self, platform, pools }));
      await assert.rejects(rpc.call({ address, datacenter }, "Status.Server", {}));
      assert.equal(source, expected);
    });
});
