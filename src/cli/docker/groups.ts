import { type CommandGroup, createLeafCommand, type LeafCommand } from "../tree.ts";

function alias({ synopsis, load }: LeafCommand): LeafCommand {
  return { kind: "command", synopsis, load, alias: true };
}

const serviceLs = createLeafCommand(
  "List services",
  async () => (await import("./service-list.ts")).serviceListCommand,
);
const servicePs = createLeafCommand(
  "List the tasks of one or more services",
  async () => (await import("./service-ps.ts")).servicePsCommand,
);
const serviceRm = createLeafCommand(
  "Remove one or more services",
  async () => (await import("./service-inspect.ts")).serviceRemoveCommand,
);

export const serviceCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Runs and scales containers or processes on the cluster",
  usage: "service <subcommand> [options] [args]",
  help: "A service is a program that the cluster keeps running. Commands, options and output match the Docker CLI. For example:\n\n    $ kvorum service create --name web --replicas 3 process node examples/hello-server.js\n    $ kvorum service ps web",
  unsupported: {
    restart: 'use "kvorum service update --force SERVICE"',
    start: 'use "kvorum service scale SERVICE=REPLICAS"',
    stop: 'use "kvorum service scale SERVICE=0"',
  },
  commands: {
    create: createLeafCommand(
      "Create a new service",
      async () => (await import("./service-create.ts")).serviceCreateCommand,
    ),
    exec: createLeafCommand(
      "Run a command in a running task on any node",
      async () => (await import("./service-exec.ts")).serviceExecCommand,
    ),
    inspect: createLeafCommand(
      "Display detailed information on one or more services",
      async () => (await import("./service-inspect.ts")).serviceInspectCommand,
    ),
    ls: serviceLs,
    list: alias(serviceLs),
    logs: createLeafCommand(
      "Fetch the logs of a service or task",
      async () => (await import("./service-logs.ts")).serviceLogsCommand,
    ),
    promote: createLeafCommand(
      "Resume an update that is paused after its canaries",
      async () => (await import("./service-versions.ts")).servicePromoteCommand,
    ),
    ps: servicePs,
    tasks: alias(servicePs),
    rebalance: createLeafCommand(
      "Move tasks to nodes with more free capacity",
      async () => (await import("./service-versions.ts")).serviceRebalanceCommand,
    ),
    release: createLeafCommand(
      "Release a replica from the node that holds its volumes",
      async () => (await import("./service-release.ts")).serviceReleaseCommand,
    ),
    rm: serviceRm,
    remove: alias(serviceRm),
    rollback: createLeafCommand(
      "Revert changes to a service's configuration",
      async () => (await import("./service-update.ts")).serviceRollbackCommand,
    ),
    scale: createLeafCommand(
      "Scale one or multiple replicated services",
      async () => (await import("./service-scale.ts")).serviceScaleCommand,
    ),
    update: createLeafCommand(
      "Update a service",
      async () => (await import("./service-update.ts")).serviceUpdateCommand,
    ),
    versions: createLeafCommand(
      "List the versions that a service can be rolled back to",
      async () => (await import("./service-versions.ts")).serviceVersionsCommand,
    ),
  },
};

const nodeLs = createLeafCommand(
  "List nodes in the swarm",
  async () => (await import("./nodes.ts")).nodeListCommand,
);
const nodeRm = createLeafCommand(
  "Remove one or more nodes from the swarm",
  async () => (await import("./nodes.ts")).nodeRemoveCommand,
);

export const nodeCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages the nodes that services run on",
  usage: "node <subcommand> [options] [args]",
  help: "Every agent of a cluster is a node: servers are managers, clients are workers.",
  commands: {
    demote: createLeafCommand(
      "Demote one or more nodes from manager in the swarm",
      async () => (await import("./nodes.ts")).nodeDemoteCommand,
    ),
    inspect: createLeafCommand(
      "Display detailed information on one or more nodes",
      async () => (await import("./nodes.ts")).nodeInspectCommand,
    ),
    ls: nodeLs,
    list: alias(nodeLs),
    promote: createLeafCommand(
      "Promote one or more nodes to manager in the swarm",
      async () => (await import("./nodes.ts")).nodePromoteCommand,
    ),
    ps: createLeafCommand(
      "List tasks running on one or more nodes, defaults to current node",
      async () => (await import("./nodes.ts")).nodePsCommand,
    ),
    rm: nodeRm,
    remove: alias(nodeRm),
    update: createLeafCommand(
      "Update a node",
      async () => (await import("./nodes.ts")).nodeUpdateCommand,
    ),
  },
};

export const swarmCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Creates, joins and manages a swarm",
  usage: "swarm <subcommand> [options] [args]",
  help: "Creates a cluster from a standalone agent, or joins the agent to an existing cluster. For example, on two machines:\n\n    $ kvorum swarm init --advertise-addr 10.0.0.1\n    $ kvorum swarm join --token SWMTKN-1-… 10.0.0.1:2377",
  commands: {
    ca: createLeafCommand(
      "Display and rotate the root CA",
      async () => (await import("./swarm.ts")).swarmCaCommand,
    ),
    init: createLeafCommand(
      "Initialize a swarm",
      async () => (await import("./swarm.ts")).swarmInitCommand,
    ),
    join: createLeafCommand(
      "Join a swarm as a node and/or manager",
      async () => (await import("./swarm.ts")).swarmJoinCommand,
    ),
    "join-token": createLeafCommand(
      "Manage join tokens",
      async () => (await import("./swarm.ts")).swarmJoinTokenCommand,
    ),
    leave: createLeafCommand(
      "Leave the swarm",
      async () => (await import("./swarm.ts")).swarmLeaveCommand,
    ),
    unlock: createLeafCommand(
      "Unlock swarm",
      async () => (await import("./swarm.ts")).swarmUnlockCommand,
    ),
    "unlock-key": createLeafCommand(
      "Manage the unlock key",
      async () => (await import("./swarm.ts")).swarmUnlockKeyCommand,
    ),
    update: createLeafCommand(
      "Update the swarm",
      async () => (await import("./swarm.ts")).swarmUpdateCommand,
    ),
  },
};

const secretLs = createLeafCommand(
  "List secrets",
  async () => (await import("./secrets-configs.ts")).secretListCommand,
);
const secretRm = createLeafCommand(
  "Remove one or more secrets",
  async () => (await import("./secrets-configs.ts")).secretRemoveCommand,
);

export const secretCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages secrets that services use",
  usage: "secret <subcommand> [options] [args]",
  help: "Secrets are stored in the cluster and delivered only to the tasks of services that reference them.",
  commands: {
    create: createLeafCommand(
      "Create a secret from a file or STDIN as content",
      async () => (await import("./secrets-configs.ts")).secretCreateCommand,
    ),
    inspect: createLeafCommand(
      "Display detailed information on one or more secrets",
      async () => (await import("./secrets-configs.ts")).secretInspectCommand,
    ),
    ls: secretLs,
    list: alias(secretLs),
    rm: secretRm,
    remove: alias(secretRm),
  },
};

const configRm = createLeafCommand(
  "Remove one or more configs",
  async () => (await import("./secrets-configs.ts")).configRemoveCommand,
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
    create: createLeafCommand(
      "Create a config from a file or STDIN",
      async () => (await import("./secrets-configs.ts")).configCreateCommand,
    ),
    inspect: createLeafCommand(
      "Display detailed information on one or more configs",
      async () => (await import("./secrets-configs.ts")).configInspectCommand,
    ),
    ls: createLeafCommand(
      "List configs",
      async () => (await import("./secrets-configs.ts")).configListCommand,
    ),
    rm: configRm,
    remove: alias(configRm),
  },
};

const networkLs = createLeafCommand(
  "List networks",
  async () => (await import("./networks.ts")).networkListCommand,
);
const networkRm = createLeafCommand(
  "Remove one or more networks",
  async () => (await import("./networks.ts")).networkRemoveCommand,
);

export const networkCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages networks that services use",
  usage: "network <subcommand> [options] [args]",
  help: "Tasks on the same network can reach each other by service name.",
  commands: {
    create: createLeafCommand(
      "Create a network",
      async () => (await import("./networks.ts")).networkCreateCommand,
    ),
    inspect: createLeafCommand(
      "Display detailed information on one or more networks",
      async () => (await import("./networks.ts")).networkInspectCommand,
    ),
    ls: networkLs,
    list: alias(networkLs),
    rm: networkRm,
    remove: alias(networkRm),
  },
};

const stackLs = createLeafCommand(
  "List stacks",
  async () => (await import("./stack.ts")).stackListCommand,
);
const stackUp = createLeafCommand(
  "Deploy a new stack or update an existing stack",
  async () => (await import("./stack-deploy.ts")).stackDeployCommand,
);
const stackRm = createLeafCommand(
  "Remove one or more stacks",
  async () => (await import("./stack.ts")).stackRemoveCommand,
);

export const stackCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Deploys services that a Compose file describes",
  usage: "stack <subcommand> [options] [args]",
  help: "A stack is a set of services that are defined in Compose files and deployed together. For example:\n\n    $ kvorum stack deploy -c compose.yaml shop\n    $ kvorum stack services shop",
  commands: {
    config: createLeafCommand(
      "Outputs the final config file, after doing merges and interpolations",
      async () => (await import("./stack-deploy.ts")).stackConfigCommand,
    ),
    deploy: stackUp,
    up: alias(stackUp),
    ls: stackLs,
    list: alias(stackLs),
    ps: createLeafCommand(
      "List the tasks in the stack",
      async () => (await import("./stack.ts")).stackPsCommand,
    ),
    rm: stackRm,
    remove: alias(stackRm),
    down: alias(stackRm),
    services: createLeafCommand(
      "List the services in the stack",
      async () => (await import("./stack.ts")).stackServicesCommand,
    ),
  },
};
