import assert from "node:assert/strict";
import type { RunningServer } from "../../../../src/daemon/roles/index.ts";
import { buildResourceId } from "../../../../src/model/index.ts";
import { FakeSwarm } from "../../workloads/orchestrator/support/fake-swarm.ts";
import type { RowCounter } from "./large-cluster.ts";

export const ROWS = 1_500;
export const pad = (at: number): string => String(at).padStart(5, "0");

/** Fills the leader's tables directly with copies of one row of each. */
export async function copyWorkloadRows(
  { state }: RunningServer,
  counter: RowCounter,
): Promise<void> {
  await using swarm = new FakeSwarm();
  swarm.addNode("n1");
  swarm.addService("web", { Namespace: "shop", Labels: { "com.docker.stack.namespace": "shop" } });
  await swarm.run(500);
  const { objects } = state.tables;
  const service = swarm.service("web");
  const task = swarm.tasks("web")[0] ?? assert.fail("no task");
  const node = swarm.view.nodes.get("n1") ?? assert.fail("no node");
  const [map = assert.fail("no object")] = objects.rows.resources.valuesUnder("ConfigMap/");
  for (let at = 0; at < ROWS; at++) {
    const id = `c${pad(at)}`;
    const spec = { Name: id, Labels: { filler: "x".repeat(200) }, Namespace: "shop" };
    const object = { ...map.object, metadata: { ...map.object.metadata, name: id } };
    const rows = {
      services: { ...service, id, spec: { ...service.spec, Name: `web${at}` } },
      tasks: { ...task, id, serviceId: `c${pad(at % 3)}` },
      nodes: { ...node, id },
      secrets: { ...map, id, spec },
      configs: { ...map, id, spec },
      networks: {
        ...map,
        id,
        spec: { ...spec, Driver: "overlay", Options: {} },
        driverOptions: {},
        ipam: { Config: [], Options: {} },
      },
      resources: { ...map, id: buildResourceId("ConfigMap", "default", id), object },
    };
    for (const [table, row] of Object.entries(rows))
      objects.put(table as keyof typeof rows, counter.observe(row, "createdAt") as never);
  }
}
