import { randomUUID } from "node:crypto";
import { isConnectionRefused } from "../../api/client/index.ts";
import type { DockerCall, DockerCommand } from "./command.ts";
import { EngineApi, HTTP_ROOT, isRejection } from "./engine-api.ts";
import { textIn } from "./json.ts";
import { FILE, type JoinCommands, prepareAgent } from "./prepare-agent.ts";
import { ADDRESSES, addressesOf, joinCommand, moved } from "./swarm.ts";

/** `swarm init` with access control, also for a machine on which no agent runs yet. */
export const init: DockerCommand = {
  usage: "init [OPTIONS]",
  help: `Begins a secure cluster: agents speak TLS to each other, gossip is encrypted, and requests need a token.
It prints the first token, and one command for servers and one for workers. On three machines where agents run:

    $ kvorum init
    $ kvorum swarm join --token SWMTKN-1-… 10.0.0.1:2377     # on another server, as printed
    $ kvorum swarm join --token SWMTKN-1-… 10.0.0.1:2377     # on a worker, as printed

Where no agent runs yet, it writes the configuration of one and says how to start it.`,
  flags: [
    ...ADDRESSES.filter(({ name }) => name === "advertise-addr" || name === "listen-addr"),
    { name: "data-dir", kind: "string", help: "Data directory, where no agent runs yet (default ./kvorum-data)" },
  ],
  least: 0,
  most: 0,
  async run(call) {
    const accessToken = randomUUID();
    const { api, flags, terminal } = call;
    if (!(await isRunning(call))) {
      const commands = await prepareAgent(call, accessToken);
      const start = `No agent runs here. ${FILE} is the configuration of one that begins a new cluster. Start it:\n\n    kvorum agent -config-file=${FILE}`;
      terminal.print(`${start}\n\n${firstSteps({ accessToken, ...commands })}`);
      return 0;
    }
    using client = api.client.withToken(accessToken);
    const later = new EngineApi(client, HTTP_ROOT);
    try {
      await moved(call, "/swarm/init", { body: { ...addressesOf(flags), Spec: { Labels: {} }, AccessToken: accessToken }, later });
      const [server, worker] = [await joinCommand(later, "manager"), await joinCommand(later, "worker")];
      terminal.print(`This agent is now the first server of a new cluster.\n\n${firstSteps({ accessToken, server, worker })}`);
    } catch (error) {
      // The token exists only in this process. Without it, a cluster that did form is inaccessible.
      if (await mayHaveFormed(later, error))
        terminal.error(`The cluster may have been created despite the error below. Its management token is ${accessToken}`);
      throw error;
    }
    return 0;
  },
};

/** What the founder of a cluster needs to know. */
function firstSteps({ accessToken, server, worker }: JoinCommands & { readonly accessToken: string }): string {
  return `Requests need a token. This one may do everything, and is not shown again:

    export KVORUM_HTTP_TOKEN=${accessToken}

To add a server, run this where another agent runs:

    ${server}

To add a worker:

    ${worker}
`;
}

/** Returns false if the agent rejected the request outright, or is still outside any cluster. */
async function mayHaveFormed(api: EngineApi, error: unknown): Promise<boolean> {
  if (isRejection(error)) return false;
  const info = await api.object("/info").catch(() => ({}));
  return textIn(info, "Swarm.LocalNodeState") !== "inactive";
}

async function isRunning({ api }: DockerCall): Promise<boolean> {
  try {
    await api.client.call("GET", "/v1/status/leader");
    return true;
  } catch (error) {
    if (isConnectionRefused(error)) return false;
    throw error;
  }
}
