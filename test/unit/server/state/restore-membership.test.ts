import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type AclChange, MANAGEMENT_POLICY_ID } from "../../../../src/model/index.ts";
import type { ClusterRow, WorkloadChange } from "../../../../src/model/workload/index.ts";
import { type Command, encodeCommand, StateStore } from "../../../../src/server/state/index.ts";
import { DEFAULT_SWARM_SPEC } from "../../../../src/workloads/orchestrator/control/index.ts";
import { putPolicy, putToken } from "../access/acl-store.ts";
import { PLACED, pause, task } from "./swarm-fixture.ts";

class Replica {
  readonly state = new StateStore({ pause });
  #index = 0;

  constructor(swarm: readonly WorkloadChange[], acl: readonly AclChange[] = []) {
    this.#apply({ type: "swarm.write", body: { changes: swarm, whole: true, at: 1 } });
    this.#apply({ type: "acl.write", body: { changes: acl, whole: true, at: 1 } });
  }

  stage(backup: Replica): void {
    this.#apply({ type: "restore", body: { step: "begin", id: "r" } });
    this.#apply({
      type: "restore",
      body: {
        step: "chunk",
        id: "r",
        number: 0,
        bytes: Buffer.concat([...backup.state.snapshot().chunks()]),
      },
    });
  }

  restore(
    backup: Replica,
    options: { readonly keep?: { readonly tokenId: string } } = { keep: { tokenId: "admin" } },
  ): void {
    this.stage(backup);
    this.#apply({ type: "restore", body: { step: "commit", id: "r", chunks: 1, ...options } });
  }

  ids(table: "nodes" | "tasks"): readonly string[] {
    return this.state.workloads.list(table).value.map(({ id }) => id);
  }

  get tokenIds(): readonly string[] {
    return this.state.acl.list("aclTokens").value.map(({ id }) => id);
  }

  #apply(command: Command): void {
    this.state.apply(++this.#index, encodeCommand(command));
  }
}

function cluster(
  id: string,
  subnetSize = 24,
  optionalKeys: Pick<ClusterRow, "kubernetes" | "taskKey"> = {},
): WorkloadChange {
  const keys = {
    joinSecrets: { worker: `${id}-w`, manager: `${id}-m` },
    authority: { certificate: `${id}-ca`, key: `${id}-key` },
    unlockKey: `${id}-unlock`,
    ...optionalKeys,
  };
  const spec = { ...DEFAULT_SWARM_SPEC, Labels: { origin: id } };
  return {
    table: "clusters",
    seen: 0,
    put: { id, spec, ...keys, defaultAddressPools: ["10.0.0.0/8"], subnetSize, dataPathPort: 4789 },
  };
}

function node(
  id: string,
  name: string,
  Role: "manager" | "worker" = "worker",
  Labels = {},
): WorkloadChange {
  const status = { state: "ready", message: "", address: "" } as const;
  const spec = { Role, Labels, Availability: "active" } as const;
  return {
    table: "nodes",
    seen: 0,
    put: {
      id,
      spec,
      agentName: name,
      agentId: id,
      issuer: "digest",
      description: undefined,
      status,
    },
  };
}

function token(id: string, swarmNode?: string): AclChange {
  const links = {
    policies: swarmNode === undefined ? [{ id: MANAGEMENT_POLICY_ID }] : [],
    roles: [],
    serviceIdentities: [],
    nodeIdentities: [],
  };
  const rest = {
    description: "",
    local: true,
    authMethod: "",
    expiresAt: undefined,
    legacyType: "",
    legacyRules: "",
  } as const;
  return {
    table: "aclTokens",
    seen: 0,
    put: {
      id,
      secretId: `${id}-secret`,
      ...links,
      ...rest,
      ...(swarmNode === undefined ? {} : { swarmNode }),
    },
  };
}

describe("a restore that keeps the membership", () => {
  it("keeps the cluster's identity and keys, and takes its settings from the backup", () => {
    const running = new Replica([cluster("new")]);
    const before = running.state.workloads.view().cluster;
    running.restore(new Replica([cluster("old", 26)]));
    const spec = { ...DEFAULT_SWARM_SPEC, Labels: { origin: "old" } };
    assert.deepEqual(running.state.workloads.list("clusters").value, [
      { ...before, spec, subnetSize: 26, modifyIndex: running.state.lastIndex },
    ]);
  });

  it("takes the key that signs task tokens from the backup", () => {
    const running = new Replica([cluster("new", 24, { taskKey: "new" })]);
    running.restore(new Replica([cluster("old", 24, { taskKey: "old" })]));
    assert.equal(running.state.workloads.view().cluster?.taskKey, "old");
  });

  it("takes the Kubernetes token from the backup only if the cluster has none", () => {
    const running = new Replica([cluster("new")]);
    for (const token of ["first", "second"]) {
      running.restore(new Replica([cluster("old", 24, { kubernetes: { token } })]));
      assert.equal(running.state.workloads.view().cluster?.kubernetes?.token, "first");
    }
  });

  it("keeps the current nodes and their roles, and merges in the labels of same-named nodes from the backup", () => {
    const running = new Replica([
      cluster("new"),
      node("n1", "h1", "worker", { rack: "b" }),
      node("n2", "h2"),
    ]);
    running.restore(
      new Replica([
        cluster("old"),
        node("o1", "h1", "manager", { rack: "a", disk: "ssd" }),
        node("o3", "h3"),
      ]),
    );
    assert.deepEqual(running.ids("nodes"), ["n1", "n2"]);
    assert.deepEqual(running.state.workloads.view().nodes.get("n1")?.spec, {
      Role: "worker",
      Availability: "active",
      Labels: { rack: "b", disk: "ssd" },
    });
  });

  it("deletes unfinished tasks on nodes that are no longer members and resends the other nodes' assignments", () => {
    const running = new Replica([cluster("c"), node("n1", "h1")]);
    const finished = task("finished", {
      nodeId: "gone",
      status: { ...PLACED.status, state: "complete" },
    });
    const tasks = [task("here", { nodeId: "n1" }), task("lost", { nodeId: "gone" }), finished];
    running.restore(new Replica([cluster("c"), node("n1", "h1"), node("gone", "h2"), ...tasks]));
    assert.deepEqual(running.ids("tasks"), ["finished", "here"]);
    const changed = running.state.workloads.assignments(
      "n1",
      undefined,
      running.state.lastIndex - 1,
    ).value.tasks;
    assert.deepEqual([changed.length, changed[0]?.id], [1, "here"]);
  });

  it("keeps the node tokens and the caller's token, and does not allow a new ACL bootstrap", () => {
    const running = new Replica(
      [cluster("new"), node("n1", "h1")],
      [token("admin"), token("other"), token("n1-token", "n1")],
    );
    running.restore(new Replica([cluster("old")], [token("old-admin"), token("o1-token", "o1")]));
    assert.deepEqual(running.tokenIds, ["admin", "n1-token", "old-admin"]);
    assert.notEqual(running.state.acl.bootstrapIndex, 0);
  });

  it("keeps the caller's token only if one of its policies is the management policy", () => {
    for (const [policies, isKept] of [
      [[{ id: "p" }], false],
      [[{ id: "p" }, { id: MANAGEMENT_POLICY_ID }], true],
    ] as const) {
      const running = new Replica(
        [cluster("new"), node("n1", "h1")],
        [putPolicy("p"), putToken("admin", { policies }), token("n1-token", "n1")],
      );
      running.restore(new Replica([cluster("old")]));
      assert.equal(running.tokenIds.includes("admin"), isKept);
    }
  });

  it("replaces all tokens in a cluster without node tokens, as Consul does", () => {
    const running = new Replica([cluster("new")], [token("admin")]);
    running.restore(new Replica([cluster("old")], [token("old-admin")]));
    assert.deepEqual(running.tokenIds, ["old-admin"]);
  });
});

describe("a restore in the format of older servers", () => {
  it("replaces everything", () => {
    const running = new Replica([cluster("new"), node("n1", "h1")]);
    running.restore(new Replica([cluster("old"), node("o1", "h1")]), {});
    assert.deepEqual(
      [running.state.workloads.view().cluster?.id, running.ids("nodes")],
      ["old", ["o1"]],
    );
  });
});
