import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { PeerAuthorizer, RpcPeer, RpcTransport } from "../../../../src/cluster/rpc/index.ts";
import { enforcePeerAuthorization } from "../../../../src/daemon/roles/access/peer-authorization.ts";
import { CERTIFICATE_BACKDATE_MS } from "../../../../src/lib/pki/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { type MethodName, RPC_METHODS, type RpcBackend } from "../../../../src/model/index.ts";
import { EMPTY_ASSIGNMENTS } from "../../../../src/model/workload/index.ts";
import { StateStore, type WatchSet } from "../../../../src/server/state/index.ts";
import { classifyMethod, type MethodClass } from "../../../e2e/cluster/gate/classification.ts";
import { buildRpcSample } from "../../../e2e/cluster/gate/rpc-samples.ts";
import { READ } from "../../server/cluster.ts";

const TARGETS = {
  server: { address: "192.0.2.1", serverAddress: "192.0.2.1:8300" },
  ids: { session: "s", query: "q", node: "n", task: "t" },
  agentId: "owner",
};
const REMOVED_AT = 1_800_000_000_000;
const HANDLED = { value: "handled" };

interface Setup {
  /** `undefined` if the server has no state yet. */
  readonly restricted: boolean | undefined;
  readonly acls?: boolean;
  readonly certificates?: boolean;
  readonly hasCaughtUp?: boolean;
  readonly knowsLeader?: boolean;
}

function createGuard(setup: Setup): PeerAuthorizer {
  const { restricted, acls = false, certificates = true } = setup;
  const { hasCaughtUp = true, knowsLeader = true } = setup;
  const cluster =
    restricted === undefined ? undefined : { restricted, removedAgents: { removed: REMOVED_AT } };
  const nodes = new Map([["n", { agentId: "owner" }]]);
  const tasks = new Map([
    ["t", { nodeId: "n" }],
    ["foreign", { nodeId: "m" }],
  ]);
  const empty = new StateStore({ pause: async () => undefined });
  const workloads = {
    cluster: (watch?: WatchSet) => ({ ...empty.workloads.cluster(watch), value: cluster }),
    view: () => ({ nodes, tasks }),
  };
  const guards: PeerAuthorizer[] = [];
  const rpc = {
    guard: (guard: PeerAuthorizer) => void guards.push(guard),
    disconnect: () => undefined,
  } as unknown as RpcTransport;
  const state = { workloads, lastIndex: 1 } as unknown as StateStore;
  enforcePeerAuthorization(rpc, {
    state,
    aclsDenyByDefault: acls,
    getCondition: () => ({ hasCaughtUp, knowsLeader }),
    usesSwarmCertificates: () => certificates,
  })[Symbol.dispose]();
  return guards[0] as PeerAuthorizer;
}

/**
 * Creates a peer whose handshake always uses the agent ID of node `n`. Its certificate has the
 * common name `name`.
 */
function createPeer(
  name: string,
  { purpose = "client", issuedAt = REMOVED_AT - 1_000 } = {},
): RpcPeer {
  return {
    hello: { purpose, id: "owner" },
    certificate: { name, validFrom: issuedAt - CERTIFICATE_BACKDATE_MS },
  } as RpcPeer;
}

function createRestrictedBackend(setup: Setup, peer: RpcPeer): RpcBackend {
  const handle = async (): Promise<unknown> => HANDLED;
  return createGuard(setup).restrict(
    { call: handle, saveSnapshot: handle, restoreSnapshot: handle } as RpcBackend,
    peer,
  );
}

async function isHandled(run: () => unknown): Promise<boolean> {
  try {
    return (await run()) === HANDLED;
  } catch (error) {
    if (error instanceof KvorumError) return false;
    throw error;
  }
}

const call = (backend: RpcBackend, method: MethodName, changes: object = {}): unknown =>
  backend.call(method, { ...buildRpcSample(method, TARGETS), ...changes } as never);

describe("every RPC method and stream", () => {
  const all: readonly MethodClass[] = ["open", "own", "admin", "managers"];
  const matrix: readonly (readonly [string, Setup, string, readonly MethodClass[]])[] = [
    ["a worker of a restricted swarm", { restricted: true }, "owner", ["open", "own"]],
    ["a worker that names another node", { restricted: true }, "other", ["open"]],
    [
      "a worker when ACLs decide",
      { restricted: true, acls: true },
      "owner",
      ["open", "own", "admin"],
    ],
    ["a worker of a swarm of format 2", { restricted: false }, "owner", ["open", "own"]],
    ["a worker at a server without state", { restricted: undefined }, "owner", ["open", "own"]],
    ["a removed worker", { restricted: true, acls: true }, "removed", []],
    [
      "a client of a cluster formed from configuration files",
      { restricted: false, certificates: false },
      "removed",
      all,
    ],
  ];
  for (const [who, setup, name, allowed] of matrix)
    it(`allows ${who} to call only these RPC classes: [${allowed.join(", ")}]`, async () => {
      const backend = createRestrictedBackend(setup, createPeer(name));
      for (const method of Object.keys(RPC_METHODS) as MethodName[])
        assert.equal(
          await isHandled(() => call(backend, method)),
          allowed.includes(classifyMethod(method)),
          method,
        );
      assert.equal(
        await isHandled(() => backend.saveSnapshot({ options: READ })),
        allowed.includes("admin"),
      );
      assert.equal(
        await isHandled(() => backend.restoreSnapshot({ options: READ } as never)),
        allowed.includes("admin"),
      );
    });
});

describe("a worker in a swarm that limits administrative calls to administrators", () => {
  const admission = { secret: "", managerAddress: "", agentId: "owner" };
  for (const [what, expected, method, changes] of [
    ["enroll itself", true, "Swarm.Admit", { admission }],
    [
      "enroll another agent",
      false,
      "Swarm.Admit",
      { admission: { ...admission, agentId: "other" } },
    ],
    [
      "advertise a manager address",
      false,
      "Swarm.Admit",
      { admission: { ...admission, managerAddress: "192.0.2.9:2377" } },
    ],
    ["list the networks", true, "Network.List", {}],
    ["describe a network", true, "Network.Describe", { target: "web" }],
    ["describe a service", false, "Service.Describe", { target: "web" }],
    [
      "forward a read of the Engine API",
      false,
      "Swarm.Request",
      { request: { method: "GET", path: "/networks/web" } },
    ],
    [
      "remove a network",
      false,
      "Swarm.Request",
      { request: { method: "DELETE", path: "/networks/web" } },
    ],
    ["retire a task of another node", false, "Swarm.Retire", { taskId: "foreign" }],
    ["attach a container for an unknown node", false, "Swarm.Attach", { nodeId: "unknown" }],
    ["start a remote execution", false, "Event.Fire", { name: "consul:event:_rexec" }],
    ["request the logs of tasks", false, "Event.Fire", { name: "kvorum:logs" }],
  ] as const)
    it(`${expected ? "can" : "cannot"} ${what}`, async () => {
      assert.equal(
        await isHandled(() =>
          call(createRestrictedBackend({ restricted: true }, createPeer("owner")), method, changes),
        ),
        expected,
      );
    });
});

describe("a removed node", () => {
  it("receives empty assignments, so that it stops its tasks", async () => {
    const response = await call(
      createRestrictedBackend({ restricted: true }, createPeer("removed")),
      "Swarm.Assignments",
    );
    assert.deepEqual((response as { readonly value: unknown }).value, EMPTY_ASSIGNMENTS);
  });

  it("cannot connect as a server, unless its certificate was issued after the removal", () => {
    const guard = createGuard({ restricted: false });
    assert.match(guard.reject(createPeer("removed", { purpose: "cluster" })) ?? "", /was removed/);
    assert.equal(
      guard.reject(createPeer("removed", { purpose: "cluster", issuedAt: REMOVED_AT + 1_000 })),
      undefined,
    );
  });
});

describe("a server that has yet to replay the removals in its log", () => {
  for (const knowsLeader of [true, false])
    it(`passes no call on ${knowsLeader ? "while it replays" : "without a leader, but serves stale reads"}`, async () => {
      const setup = { restricted: undefined, hasCaughtUp: false, knowsLeader };
      const backend = createRestrictedBackend(setup, createPeer("removed"));
      const read = (consistency: string) => () =>
        call(backend, "KV.Get", { options: { consistency } });
      const calls = [() => call(backend, "KV.Apply"), read("default"), read("stale")];
      assert.deepEqual(await Promise.all(calls.map(isHandled)), [false, false, !knowsLeader]);
    });
});
