import { writeFileSync } from "node:fs";
import type { ClusterHosts, Distribution } from "./cluster.ts";

/** Describes a Kvorum cluster of one manager, whose workers use Docker Engine. */
export function describeKvorum(program: string): Distribution {
  return {
    at: 0,
    controlProcesses: ["node"],
    nodeProcesses: ["node"],
    async prepare({ control, nodes }, archive) {
      for (const host of [control, ...nodes]) host.program = program;
      for (const node of nodes) {
        await node.startEngine();
        await node.engine("import", "-c", "ENV PATH=/bin", archive, "busybox:latest");
      }
    },
    start,
  };
}

async function start({ control, nodes, kubeconfig }: ClusterHosts): Promise<void> {
  await Promise.all([control, ...nodes].map((host) => host.startAgent()));
  await control.docker("swarm", "init", "--availability=drain", "--listen-addr", control.address);
  const token = await control.docker("swarm", "join-token", "-q", "worker");
  const [config] = await Promise.all([
    control.command(control.program, "kubeconfig", `-http-addr=${control.address}:8500`),
    ...nodes.map((node) =>
      node.docker("swarm", "join", "--token", token, `${control.address}:2377`),
    ),
  ]);
  writeFileSync(kubeconfig, config, { mode: 0o600 });
}
