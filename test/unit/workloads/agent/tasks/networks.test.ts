import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Scope } from "../../../../../src/lib/util/scope.ts";
import type { NetworkRow } from "../../../../../src/model/workload/index.ts";
import {
  DockerNetworkManager,
  type DockerNetworkManagerOptions,
} from "../../../../../src/workloads/agent/tasks/docker/networks.ts";
import { LABEL_NETWORK } from "../../../../../src/workloads/agent/tasks/labels.ts";
import { listNetworkKeys } from "../../../../../src/workloads/agent/tasks/pod-networks.ts";
import { RemovalTracker } from "../../../../../src/workloads/agent/tasks/removal-tracker.ts";
import { SkippingClock } from "../../../../support/skipping-clock.ts";
import { task } from "./servers.ts";

/** An engine with one task container, and the network `app` as a copy of a cluster network. */
class NetworkEngine {
  networkId: string | undefined = "old";
  isContainerRunning = false;

  async list(path: string): Promise<unknown[]> {
    if (path.startsWith("/containers")) return [{ Id: "container" }];
    const id = this.networkId;
    const [, wanted = id] = /=(\w+)"/.exec(decodeURIComponent(path)) ?? [];
    if (id === undefined || wanted !== id) return [];
    return [{ Id: id, Name: "app", Labels: { [LABEL_NETWORK]: id } }];
  }

  async call({ method }: { method: string }): Promise<{ status: number }> {
    assert.equal(method, "DELETE");
    if (this.isContainerRunning) return { status: 403 };
    this.networkId = undefined;
    return { status: 204 };
  }

  async request({ body }: { body: { Labels: Record<string, string> } }): Promise<void> {
    assert.equal(this.networkId, undefined);
    this.networkId = body.Labels[LABEL_NETWORK];
  }
}

describe("a task's Docker networks", () => {
  it("include a copy of the pod network for each namespace, while it has pods", async () => {
    const local = new Map<string, { Name: string; Labels: Record<string, string> }>();
    const engine = {
      list: async (path: string) => {
        const [, key] = /id=(.+)"/.exec(decodeURIComponent(path)) ?? [];
        return [...local.values()].filter(({ Labels }) => !key || Labels[LABEL_NETWORK] === key);
      },
      inspect: async () => ({}),
      request: async ({
        path,
        body,
      }: {
        path: string;
        body?: { Name: string; Labels: Record<string, string> };
      }) => (body ? local.set(body.Name, body) : local.delete(path.replace("/networks/", ""))),
      call: async () => ({ status: 404 }),
    };
    const noop = () => undefined;
    const sharedNetworks = {
      onAttachable: noop,
      adopt: noop,
      admitPod: noop,
      getDriverSettings: noop,
    };
    const options = {
      engine,
      sharedNetworks,
      monitor: {},
      removals: new RemovalTracker(new SkippingClock()),
    } as unknown as DockerNetworkManagerOptions;
    const manager = new DockerNetworkManager({ spawn: noop } as unknown as Scope, options);
    const spec = { Name: "kubernetes", Driver: "overlay", Labels: {}, Options: {} };
    const network = { id: "pods", spec, ipam: { Config: [] } } as unknown as NetworkRow;
    const assigned = { secrets: [], configs: [], networks: [network] };
    const plain = task(
      { Image: "a" },
      { networks: [{ networkId: "pods", aliases: [], addresses: [] }] },
    );
    const buildPod = (Namespace: string) => ({ ...plain, spec: { ...plain.spec, Namespace } });
    const modes: unknown[] = [];
    for (const each of [plain, buildPod("a"), buildPod("b"), buildPod("a")])
      modes.push((await manager.attach({ task: each, assigned })).mode);
    assert.deepEqual(modes, ["kubernetes", "kvorum-pods.a", "kvorum-pods.b", "kvorum-pods.a"]);
    await manager.keepOnly(new Set(listNetworkKeys(buildPod("b"))));
    assert.deepEqual([...local.keys()], ["kubernetes", "kvorum-pods.b"]);
  });

  it("replace a deleted network of the same name once only ended tasks refer to it", async () => {
    const engine = new NetworkEngine();
    const options = { engine, monitor: {} } as unknown as DockerNetworkManagerOptions;
    const manager = new DockerNetworkManager({} as Scope, options);
    const spec = { Name: "app", Driver: "overlay", Labels: {}, Options: {} };
    const network = { id: "new", spec, ipam: { Config: [] } } as unknown as NetworkRow;
    const work = {
      task: task({ Image: "a" }, { networks: [{ networkId: "new", aliases: [], addresses: [] }] }),
      assigned: { secrets: [], configs: [], networks: [network] },
    };
    await manager.keepOnly(new Set(["old", "new"]));

    engine.isContainerRunning = true;
    await assert.rejects(manager.attach(work), { code: "unavailable" });
    engine.isContainerRunning = false;
    await manager.attach(work);
    assert.equal(engine.networkId, "new");

    await manager.keepOnly(new Set(["new"]));
    assert.equal(engine.networkId, "new");
  });
});
