import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  DockerNetworkManager,
  type DockerNetworkManagerOptions,
} from "../../../../src/agent/tasks/docker/networks.ts";
import { LABEL_NETWORK } from "../../../../src/agent/tasks/labels.ts";
import type { Scope } from "../../../../src/lib/util/scope.ts";
import type { NetworkRow } from "../../../../src/model/workload/index.ts";
import { task } from "./servers.ts";

/** An engine with one task container, and the network `app` as a copy of a cluster network. */
class NetworkEngine {
  networkId: string | undefined = "old";
  isContainerRunning = false;

  async list({ path }: { path: string }): Promise<unknown[]> {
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
  it("replace a deleted network of the same name once only ended tasks refer to it", async () => {
    const engine = new NetworkEngine();
    const options = { engine } as unknown as DockerNetworkManagerOptions;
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
