// When a starting node opens its ingress ports.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import type { ServiceRoutingInfo } from "../../../../../../src/model/workload/index.ts";
import type {
  ProxyState,
  TrafficProxy,
} from "../../../../../../src/workloads/agent/network/proxy/interfaces.ts";
import { INGRESS_JOIN_TIMEOUT_MS } from "../../../../../../src/workloads/agent/network/proxy/limits.ts";
import { TickingClock } from "../../../../../support/ticking-clock.ts";
import { until } from "../../../../../support/until.ts";
import { HTTP_PORT, TestRouter } from "../proxy/test-router.ts";

const ROUTES = [
  { host: "", path: "/", match: "prefix", backend: { id: "web", port: 80 } },
] as const;

/** Builds a service that routes reach through these networks. */
function buildService(...networkIds: readonly string[]): ServiceRoutingInfo {
  const virtualIps = networkIds.map((networkId) => ({ networkId, address: "10.0.1.2/24" }));
  return { id: "web", name: "web", labels: {}, ports: [], virtualIps, tasks: [] };
}

/** A clock whose timer for joining the networks the test can expire. */
class JoinClock extends TickingClock {
  expireJoin: () => void = () => assert.fail("the node does not wait");

  override after(ms: number, callback: () => void): Disposable {
    if (ms === INGRESS_JOIN_TIMEOUT_MS) this.expireJoin = callback;
    return super.after(ms, callback);
  }
}

function startNode(scope: Scope, isAdopted = false) {
  const states: ProxyState[] = [];
  const proxy: TrafficProxy = {
    apply: async (state) => void states.push(state),
    isAdopted: async () => isAdopted,
    getStatus: async () => ({ ports: {}, activeTasks: [], connections: 0 }),
    close: async () => "stopped",
  };
  let join = (): void => undefined;
  const joined = new Promise<void>((resolve) => (join = resolve));
  const hostLinks = { joined, setNetworks: async () => undefined, keepLinks: () => undefined };
  const clock = new JoinClock();
  scope.use(clock.start());
  const node = new TestRouter(scope, "127.0.0.1", { proxy, hostLinks, clock });
  const listOpen = (): boolean[] =>
    states.map(({ ingress }) => ingress.openPorts.includes(HTTP_PORT));
  return { node, clock, join, listOpen };
}

describe("the ingress ports of a starting node", () => {
  it("open once the node has joined the routes' networks", async () => {
    await using scope = new Scope();
    const { node, join, listOpen } = startNode(scope);
    await node.set([buildService("shop")], { routes: ROUTES });
    assert.deepEqual(listOpen(), [false]);
    join();
    await until("the port is open", () => listOpen().at(-1));
  });

  it("open after a timeout if a network cannot be joined", async () => {
    await using scope = new Scope();
    const { node, clock, listOpen } = startNode(scope);
    await node.set([buildService("shop")], { routes: ROUTES });
    clock.expireJoin();
    await until("the port is open", () => listOpen().at(-1));
    await node.waitForLog("has not joined every network");
  });

  it("stay open in the proxy of the previous agent", async () => {
    await using scope = new Scope();
    const { node, listOpen } = startNode(scope, true);
    await node.set([buildService("shop")], { routes: ROUTES });
    assert.deepEqual(listOpen(), [true]);
  });

  it("open at once if no route needs a network, and stay open when one does", async () => {
    await using scope = new Scope();
    const { node, listOpen } = startNode(scope);
    await node.set([buildService()], { routes: ROUTES });
    await node.set([buildService("shop")], { routes: ROUTES });
    assert.deepEqual(listOpen(), [true, true]);
  });
});
