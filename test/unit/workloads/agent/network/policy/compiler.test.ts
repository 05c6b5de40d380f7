import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { DockerClient } from "../../../../../../src/lib/docker-client/index.ts";
import type {
  PolicyEntry,
  PolicyMember,
  PolicyPeer,
  TrafficPolicy,
} from "../../../../../../src/model/workload/index.ts";
import {
  type IptablesTables,
  planIptablesChanges,
} from "../../../../../../src/workloads/agent/network/host/index.ts";
import {
  acceptAddresses,
  isPolicyChain,
} from "../../../../../../src/workloads/agent/network/policy/chains.ts";
import {
  type Isolation,
  PolicyCompiler,
} from "../../../../../../src/workloads/agent/network/policy/compiler.ts";
import { GatewayTracker } from "../../../../../../src/workloads/agent/network/policy/gateway.ts";
import {
  buildGatewayRules,
  buildOverlayRules,
} from "../../../../../../src/workloads/agent/network/policy/rule-sets.ts";

const APPS = 200;
const NODES = 9;
const is = (Key: string, value: string) => [{ Key, Operator: "in", Values: [value] }] as const;
const getNamespace = (app: number): string => `ns${app % 10}`;

function buildPod(number: number, app = number % APPS): PolicyMember {
  return {
    kind: "member",
    id: `pod${number}`,
    nodeId: `n${number % NODES}`,
    namespace: getNamespace(app),
    labels: { app: `app${app}` },
    address: `10.244.${number >> 8}.${number & 255}`,
    ports: [{ Name: "http", Port: 8000 + (number % 2), Protocol: "tcp" }],
  };
}

/** Lets an application hear from the previous one and from monitoring, and call the next one. */
function buildPolicy(app: number, port = 80): TrafficPolicy {
  const toPeer = (other: number): PolicyPeer => ({
    kind: "members",
    namespaces: [],
    labels: is("app", `app${other % APPS}`),
  });
  return {
    kind: "policy",
    id: `policy${app}`,
    namespace: getNamespace(app),
    selector: is("app", `app${app}`),
    ingress: [
      { peers: [toPeer(app + APPS - 1)], ports: [{ protocol: "tcp", first: port, last: port }] },
      { peers: [{ kind: "members", namespaces: is("role", "monitoring"), labels: [] }] },
    ],
    egress: [{ peers: [toPeer(app + 1)], ports: [{ protocol: "tcp", name: "http" }] }],
  };
}

const buildNamespace = (name: string, role: string): PolicyEntry => ({
  kind: "namespace",
  id: name,
  name,
  labels: { role },
});

/** The node `n0`. It counts the compiler's steps and the lines for `iptables-restore`. */
class MeteredNode {
  readonly compiler = new PolicyCompiler("n0");
  isolations: readonly Isolation[] = [];
  tables: IptablesTables = {};

  apply(entries: readonly PolicyEntry[], removed: readonly string[] = [], frozen?: Set<string>) {
    let steps = 0;
    const drive = <T>(work: Generator<void, T>): T => {
      for (let step = work.next(); ; step = work.next()) {
        if (step.done === true) return step.value;
        steps++;
      }
    };
    for (const entry of entries) drive(this.compiler.set(entry.id, entry));
    for (const id of removed) drive(this.compiler.set(id, undefined));
    this.isolations = drive(this.compiler.compile(frozen));
    const desired = { ...buildOverlayRules(this.isolations), hooks: [] };
    const lines = planIptablesChanges(this.tables, desired, isPolicyChain);
    this.tables = desired.chains;
    return { steps, lines: lines.filter((line) => /^[-:]/.test(line)).length };
  }

  listRules(): readonly string[] {
    const chains = [...(this.tables["mangle"] ?? [])];
    return chains.flatMap(([chain, rules]) => rules.map((rule) => `${chain} ${rule}`)).sort();
  }
}

describe("the rules for network policies", () => {
  it("change by a few lines per change, with 1,000 pods and 200 policies [slow]", (t) => {
    const node = new MeteredNode();
    const costs = {
      all: node.apply([
        buildNamespace("ns3", "monitoring"),
        ...Array.from({ length: 1_000 }, (_, number) => buildPod(number)),
        ...Array.from({ length: APPS }, (_, app) => buildPolicy(app)),
      ]),
      nothing: node.apply([buildPod(1), buildPolicy(0)]),
      remotePodAdded: node.apply([buildPod(1_000, 13)]),
      remotePodRemoved: node.apply([], ["pod1000"]),
      localPodAdded: node.apply([buildPod(1_008, 0)]),
      policyEdited: node.apply([buildPolicy(9, 443)]),
    };
    t.diagnostic(JSON.stringify(costs));
    const { all, nothing, ...changes } = costs;
    assert(all.lines > 2_000);
    assert.deepEqual(nothing, { steps: 0, lines: 0 });
    for (const [name, { steps, lines }] of Object.entries(changes))
      assert(lines > 0 && lines <= 20 && steps <= 250, `${name}: ${lines} lines, ${steps} steps`);
  });

  it("are the same after a series of changes as when built at once [slow]", () => {
    const node = new MeteredNode();
    let state = 7;
    const pick = (count: number): number => {
      state = (state * 48_271) % 2_147_483_647;
      return state % count;
    };
    for (let round = 0; round < 300; round++) {
      const entries = [
        buildPod(pick(12) * 3, pick(4)),
        buildPolicy(pick(4), 80 + pick(2)),
        buildNamespace(getNamespace(pick(4)), pick(2) === 0 ? "monitoring" : "other"),
      ];
      const entry = entries[pick(entries.length)] ?? assert.fail();
      if (pick(4) === 0) node.apply([], [entry.id]);
      else node.apply([entry]);
      const fresh = new MeteredNode();
      fresh.apply([...node.compiler.entries.values()]);
      assert.deepEqual(node.listRules(), fresh.listRules(), `round ${round}`);
    }
  });

  it("leave the exceptions out of an address block", () => {
    const block = { kind: "addresses", cidr: "192.0.2.0/24", except: ["192.0.2.64/26"] } as const;
    assert.deepEqual(acceptAddresses("egress", block), [
      "-d 192.0.2.0/26 -j ACCEPT",
      "-d 192.0.2.128/25 -j ACCEPT",
    ]);
    assert.deepEqual(acceptAddresses("egress", { ...block, cidr: "::/0", except: [] }), []);
  });

  it("close the gateway bridge to unknown addresses until a new pod's address is known", async () => {
    const node = new MeteredNode();
    node.apply([buildPod(9), buildPolicy(9)]);
    const attached = new Set(["old", "new"]);
    const networks = {
      pods: {
        Name: "kubernetes",
        Containers: { a: { EndpointID: "old", IPv4Address: "10.244.0.5/16" } } as object,
      },
      gateway: { Containers: { a: { IPv4Address: "172.18.0.2/16" } } as object },
    };
    const inspect = async (path: string) =>
      path.endsWith("/pods") ? networks.pods : networks.gateway;
    const engine = { inspect } as unknown as DockerClient;
    const tracker = new GatewayTracker({
      listNetworks: () => ["pods"],
      isAttached: (id) => attached.has(id),
    });
    const getChain = (name: string): readonly string[] | undefined => {
      const { chains } = buildGatewayRules(
        node.isolations,
        tracker.getState() ?? assert.fail(),
        [],
      );
      return chains["mangle"]?.get(`KVORUM-NP-${name}`);
    };
    await tracker.refresh(engine);
    tracker.expect("new", "10.244.0.9");
    assert.deepEqual(getChain("GATE-OUT"), ["-s 172.18.0.2/32 -j RETURN", "-j DROP"]);
    attached.delete("old");
    assert.deepEqual(getChain("GATE-OUT"), ["-j DROP"], "the new pod may get the freed address");
    networks.pods.Containers = { b: { EndpointID: "new", IPv4Address: "10.244.0.9/16" } };
    networks.gateway.Containers = { b: { IPv4Address: "172.18.0.2/16" } };
    await tracker.refresh(engine);
    assert.equal(getChain("GATE-OUT"), undefined);
    assert.match(String(getChain("OUT")), /^-s 172\.18\.0\.2\/32 -j KVORUM-NP-P\w+$/);
  });
});

it("a frozen pod stays isolated after its policy is removed, and other pods do not", () => {
  const node = new MeteredNode();
  const [stopping, other] = [buildPod(0, 0), buildPod(NODES, 0)];
  const listIsolated = () => [...new Set(node.isolations.map(({ address }) => address))];
  node.apply([buildPolicy(0), stopping, other]);
  assert.deepEqual(listIsolated(), [stopping.address, other.address]);
  node.apply([], ["policy0"], new Set([stopping.id]));
  assert.deepEqual(listIsolated(), [stopping.address]);
  node.apply([]);
  assert.deepEqual(listIsolated(), []);
});
