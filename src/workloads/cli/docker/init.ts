import { randomUUID } from "node:crypto";
import { isConnectionRefused } from "../../../api/client/index.ts";
import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import {
  ENGINE_API_PREFIX,
  EngineApiClient,
  isRequestRejected,
} from "../../../cli/docker/engine-api.ts";
import { AGENT_CONFIG_FILE, type JoinCommands, writeAgentBootstrapFiles } from "./prepare-agent.ts";
import {
  buildJoinCommand,
  changeSwarmMembership,
  parseAddressFlags,
  SWARM_ADDRESS_FLAGS,
} from "./swarm.ts";

/** Like `swarm init`, but enables ACLs and also works on a machine with no running agent. */
export const initCommand: DockerCommand = {
  usage: "init [OPTIONS]",
  writes: true,
  help: "Initializes a secure cluster with TLS between agents, gossip encryption and ACLs\n\nPrints the management token and the join commands for servers and workers. For example, on three machines with running agents:\n\n    $ kvorum init\n    $ kvorum swarm join --token SWMTKN-1-… 10.0.0.1:2377     # on another server, as printed\n    $ kvorum swarm join --token SWMTKN-1-… 10.0.0.1:2377     # on a worker, as printed\n\nIf no agent is running, it writes an agent configuration file and prints the command to start the agent.",
  flags: [
    ...SWARM_ADDRESS_FLAGS.filter(
      ({ name }) => name === "advertise-addr" || name === "listen-addr",
    ),
    {
      name: "data-dir",
      kind: "string",
      help: "Data directory to use if no agent is running (default ./kvorum-data)",
    },
  ],
  async execute(call) {
    const accessToken = randomUUID();
    const { api, flags, terminal } = call;
    if (!(await isRunning(call))) {
      const commands = await writeAgentBootstrapFiles(call, accessToken);
      const start = `No agent is running. Wrote ${AGENT_CONFIG_FILE}, which configures an agent to bootstrap a new cluster. Start the agent:\n\n    kvorum agent -config-file=${AGENT_CONFIG_FILE}`;
      terminal.print(`${start}\n\n${formatNextSteps({ accessToken, ...commands })}`);
      return 0;
    }
    using client = api.client.withToken(accessToken);
    const later = new EngineApiClient(client, ENGINE_API_PREFIX);
    try {
      await changeSwarmMembership(call, "/swarm/init", {
        body: { ...parseAddressFlags(flags), Spec: { Labels: {} }, AccessToken: accessToken },
        later,
      });
      const [server, worker] = [
        await buildJoinCommand(later, "manager"),
        await buildJoinCommand(later, "worker"),
      ];
      terminal.print(
        `This agent is now the first server of a new cluster.\n\n${formatNextSteps({ accessToken, server, worker })}`,
      );
    } catch (error) {
      // The cluster may have been created despite the error, so print the management token. Only
      // this process knows the token, and the cluster would be inaccessible without it.
      if (await mayHaveFormed(later, error))
        terminal.error(
          `The cluster may have been created despite the error below. Its management token is ${accessToken}`,
        );
      throw error;
    }
    return 0;
  },
};

/** Formats the management token and join commands of a new cluster. */
function formatNextSteps({
  accessToken,
  server,
  worker,
}: JoinCommands & { readonly accessToken: string }): string {
  return `Requests require an ACL token. This management token has full access and is not shown again:

    export KVORUM_HTTP_TOKEN=${accessToken}

To add a server, run this command on another machine with a running agent:

    ${server}

To add a worker:

    ${worker}

If you will run containers, the traffic between them is not encrypted until you install WireGuard on every node and run:

    kvorum swarm update --encrypt-overlays
`;
}

/**
 * Reports whether the cluster may have been created despite the error. Returns false if the agent
 * rejected the request or is still not in a cluster.
 */
async function mayHaveFormed(api: EngineApiClient, error: unknown): Promise<boolean> {
  if (isRequestRejected(error)) return false;
  const info = await api.get("/info").catch(() => undefined);
  return info?.Swarm.LocalNodeState !== "inactive";
}

async function isRunning({ api }: DockerCommandContext): Promise<boolean> {
  try {
    await api.client.call("GET", "/v1/status/leader");
    return true;
  } catch (error) {
    if (isConnectionRefused(error)) return false;
    throw error;
  }
}
