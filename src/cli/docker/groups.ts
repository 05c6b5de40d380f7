import { type CommandGroup, type LeafCommand, leafCommand } from "../tree.ts";

function alias({ synopsis, load }: LeafCommand): LeafCommand {
  return { kind: "command", synopsis, load, alias: true };
}

const serviceLs = leafCommand(
  "List services",
  async () => (await import("./service-list.ts")).serviceList,
);
const servicePs = leafCommand(
  "List the tasks of one or more services",
  async () => (await import("./service-ps.ts")).servicePs,
);
const serviceRm = leafCommand(
  "Remove one or more services",
  async () => (await import("./service-inspect.ts")).serviceRemove,
);

export const serviceCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Runs and scales containers or processes on the cluster",
  usage: "service <subcommand> [options] [args]",
  help: "A service is a program that the cluster keeps running. Commands, options and output match the Docker CLI. For example:\n\n    $ kvorum service create --name web --replicas 3 process node examples/hello-server.js\n    $ kvorum service ps web",
  commands: {
    create: leafCommand(
      "Create a new service",
      async () => (await import("./service-create.ts")).serviceCreate,
    ),
    exec: leafCommand(
      "Run a command in a running task on any node",
      async () => (await import("./service-exec.ts")).serviceExec,
    ),
    inspect: leafCommand(
      "Display detailed information on one or more services",
      async () => (await import("./service-inspect.ts")).serviceInspect,
    ),
    ls: serviceLs,
    list: alias(serviceLs),
    logs: leafCommand(
      "Fetch the logs of a service or task",
      async () => (await import("./service-logs.ts")).serviceLogs,
    ),
    promote: leafCommand(
      "Resume an update that is paused after its canaries",
      async () => (await import("./service-versions.ts")).servicePromote,
    ),
    ps: servicePs,
    tasks: alias(servicePs),
    rebalance: leafCommand(
      "Move tasks to nodes with more free capacity",
      async () => (await import("./service-versions.ts")).serviceRebalance,
    ),
    release: leafCommand(
      "Release a replica from the node that holds its volumes",
      async () => (await import("./service-release.ts")).serviceRelease,
    ),
    rm: serviceRm,
    remove: alias(serviceRm),
    rollback: leafCommand(
      "Revert changes to a service's configuration",
      async () => (await import("./service-update.ts")).serviceRollback,
    ),
    scale: leafCommand(
      "Scale one or multiple replicated services",
      async () => (await import("./service-scale.ts")).serviceScale,
    ),
    update: leafCommand(
      "Update a service",
      async () => (await import("./service-update.ts")).serviceUpdate,
    ),
    versions: leafCommand(
      "List the versions that a service can be rolled back to",
      async () => (await import("./service-versions.ts")).serviceVersions,
    ),
  },
};

const nodeLs = leafCommand(
  "List nodes in the swarm",
  async () => (await import("./nodes.ts")).nodeList,
);
const nodeRm = leafCommand(
  "Remove one or more nodes from the swarm",
  async () => (await import("./nodes.ts")).nodeRemove,
);

export const nodeCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages the nodes that services run on",
  usage: "node <subcommand> [options] [args]",
  help: "Every agent of a cluster is a node: servers are managers, clients are workers.",
  commands: {
    demote: leafCommand(
      "Demote one or more nodes from manager in the swarm",
      async () => (await import("./nodes.ts")).nodeDemote,
    ),
    inspect: leafCommand(
      "Display detailed information on one or more nodes",
      async () => (await import("./nodes.ts")).nodeInspect,
    ),
    ls: nodeLs,
    list: alias(nodeLs),
    promote: leafCommand(
      "Promote one or more nodes to manager in the swarm",
      async () => (await import("./nodes.ts")).nodePromote,
    ),
    ps: leafCommand(
      "List tasks running on one or more nodes, defaults to current node",
      async () => (await import("./nodes.ts")).nodePs,
    ),
    rm: nodeRm,
    remove: alias(nodeRm),
    update: leafCommand("Update a node", async () => (await import("./nodes.ts")).nodeUpdate),
  },
};

export const swarmCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Creates, joins and manages a swarm",
  usage: "swarm <subcommand> [options] [args]",
  help: "Creates a cluster from a standalone agent, or joins the agent to an existing cluster. For example, on two machines:\n\n    $ kvorum swarm init --advertise-addr 10.0.0.1\n    $ kvorum swarm join --token SWMTKN-1-… 10.0.0.1:2377",
  commands: {
    ca: leafCommand(
      "Display and rotate the root CA",
      async () => (await import("./swarm.ts")).swarmCa,
    ),
    init: leafCommand("Initialize a swarm", async () => (await import("./swarm.ts")).swarmInit),
    join: leafCommand(
      "Join a swarm as a node and/or manager",
      async () => (await import("./swarm.ts")).swarmJoin,
    ),
    "join-token": leafCommand(
      "Manage join tokens",
      async () => (await import("./swarm.ts")).swarmJoinToken,
    ),
    leave: leafCommand("Leave the swarm", async () => (await import("./swarm.ts")).swarmLeave),
    unlock: leafCommand("Unlock swarm", async () => (await import("./swarm.ts")).swarmUnlock),
    "unlock-key": leafCommand(
      "Manage the unlock key",
      async () => (await import("./swarm.ts")).swarmUnlockKey,
    ),
    update: leafCommand("Update the swarm", async () => (await import("./swarm.ts")).swarmUpdate),
  },
};

const secretLs = leafCommand(
  "List secrets",
  async () => (await import("./secrets-configs.ts")).secretList,
);
const secretRm = leafCommand(
  "Remove one or more secrets",
  async () => (await import("./secrets-configs.ts")).secretRemove,
);

export const secretCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages secrets that services use",
  usage: "secret <subcommand> [options] [args]",
  help: "Secrets are stored in the cluster and delivered only to the tasks of services that reference them.",
  commands: {
    create: leafCommand(
      "Create a secret from a file or STDIN as content",
      async () => (await import("./secrets-configs.ts")).secretCreate,
    ),
    inspect: leafCommand(
      "Display detailed information on one or more secrets",
      async () => (await import("./secrets-configs.ts")).secretInspect,
    ),
    ls: secretLs,
    list: alias(secretLs),
    rm: secretRm,
    remove: alias(secretRm),
  },
};

const configRm = leafCommand(
  "Remove one or more configs",
  async () => (await import("./secrets-configs.ts")).configRemove,
);

/**
 * The `config` command group. It holds subcommands from both Docker and Consul, because both have a
 * command with this name.
 */
export const configCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages configuration files that services use",
  usage: "config <subcommand> [options] [args]",
  help: "A config is a file that is mounted into the containers of a service. The subcommands write, read, list and delete manage Consul's config entries instead.",
  commands: {
    create: leafCommand(
      "Create a config from a file or STDIN",
      async () => (await import("./secrets-configs.ts")).configCreate,
    ),
    inspect: leafCommand(
      "Display detailed information on one or more configs",
      async () => (await import("./secrets-configs.ts")).configInspect,
    ),
    ls: leafCommand("List configs", async () => (await import("./secrets-configs.ts")).configList),
    rm: configRm,
    remove: alias(configRm),
  },
};

const networkLs = leafCommand(
  "List networks",
  async () => (await import("./networks.ts")).networkList,
);
const networkRm = leafCommand(
  "Remove one or more networks",
  async () => (await import("./networks.ts")).networkRemove,
);

export const networkCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages networks that services use",
  usage: "network <subcommand> [options] [args]",
  help: "Tasks on the same network can reach each other by service name.",
  commands: {
    create: leafCommand(
      "Create a network",
      async () => (await import("./networks.ts")).networkCreate,
    ),
    inspect: leafCommand(
      "Display detailed information on one or more networks",
      async () => (await import("./networks.ts")).networkInspect,
    ),
    ls: networkLs,
    list: alias(networkLs),
    rm: networkRm,
    remove: alias(networkRm),
  },
};

const stackLs = leafCommand("List stacks", async () => (await import("./stack.ts")).stackList);
const stackUp = leafCommand(
  "Deploy a new stack or update an existing stack",
  async () => (await import("./stack-deploy.ts")).stackDeploy,
);
const stackRm = leafCommand(
  "Remove one or more stacks",
  async () => (await import("./stack.ts")).stackRemove,
);

export const stackCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Deploys services that a Compose file describes",
  usage: "stack <subcommand> [options] [args]",
  help: "A stack is a set of services that are defined in Compose files and deployed together. For example:\n\n    $ kvorum stack deploy -c compose.yaml shop\n    $ kvorum stack services shop",
  commands: {
    config: leafCommand(
      "Outputs the final config file, after doing merges and interpolations",
      async () => (await import("./stack-deploy.ts")).stackConfig,
    ),
    deploy: stackUp,
    up: alias(stackUp),
    ls: stackLs,
    list: alias(stackLs),
    ps: leafCommand(
      "List the tasks in the stack",
      async () => (await import("./stack.ts")).stackPs,
    ),
    rm: stackRm,
    remove: alias(stackRm),
    down: alias(stackRm),
    services: leafCommand(
      "List the services in the stack",
      async () => (await import("./stack.ts")).stackServices,
    ),
  },
};
