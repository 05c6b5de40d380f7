import { writeFileSync } from "node:fs";
import type { Host } from "../../../test/e2e/docker/host.ts";
import { untilSucceeds } from "../../../test/support/until.ts";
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

/** Forms the cluster with curl, which is also how the startup of Kubernetes is polled. */
async function start({ control, nodes, kubeconfig }: ClusterHosts): Promise<void> {
  for (const host of [control, ...nodes]) host.spawnAgent();
  await waitForAgent(control);
  await callAgent(control, "/swarm/init", { ListenAddr: control.address, Availability: "drain" });
  const swarm: { JoinTokens: { Worker: string } } = JSON.parse(await callAgent(control, "/swarm"));
  const join = async (node: Host): Promise<void> => {
    await waitForAgent(node);
    await callAgent(node, "/swarm/join", {
      ListenAddr: node.address,
      RemoteAddrs: [`${control.address}:2377`],
      JoinToken: swarm.JoinTokens.Worker,
    });
  };
  const [config] = await Promise.all([
    control.command(control.program, "kubeconfig", `-http-addr=${control.address}:8500`),
    ...nodes.map(join),
  ]);
  writeFileSync(kubeconfig, config, { mode: 0o600 });
}

async function waitForAgent(host: Host): Promise<void> {
  await untilSucceeds(`the agent on ${host.name} responds`, () => callAgent(host, "/_ping"));
}

/** Calls the agent's Engine API, with POST if there is a body. Returns the response's body. */
function callAgent(host: Host, path: string, body?: object): Promise<string> {
  const flags = ["-fsS", "--noproxy", "*", "--unix-socket", host.agentSocket];
  const data = body === undefined ? [] : ["--json", JSON.stringify(body)];
  return host.command("curl", ...flags, ...data, `http://localhost${path}`);
}
