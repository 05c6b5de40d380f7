import {
  type CommandGroup,
  createLeafCommand,
  fromModule,
  type LeafCommand,
} from "../../../cli/tree.ts";

const fromNetworks = fromModule(() => import("./networks.ts"));
const fromNodes = fromModule(() => import("./nodes.ts"));
const fromSecretsConfigs = fromModule(() => import("./secrets-configs.ts"));
const fromServiceInspect = fromModule(() => import("./service-inspect.ts"));
const fromServiceUpdate = fromModule(() => import("./service-update.ts"));
const fromServiceVersions = fromModule(() => import("./service-versions.ts"));
const fromStackDeploy = fromModule(() => import("./stack-deploy.ts"));
const fromStack = fromModule(() => import("./stack.ts"));
const fromSwarm = fromModule(() => import("./swarm.ts"));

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
const serviceRm = fromServiceInspect("serviceRemoveCommand", "Remove one or more services");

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
    inspect: fromServiceInspect(
      "serviceInspectCommand",
      "Display detailed information on one or more services",
    ),
    ls: serviceLs,
    list: alias(serviceLs),
    logs: createLeafCommand(
      "Fetch the logs of a service or task",
      async () => (await import("./service-logs.ts")).serviceLogsCommand,
    ),
    promote: fromServiceVersions(
      "servicePromoteCommand",
      "Resume an update that is paused after its canaries",
    ),
    ps: servicePs,
    tasks: alias(servicePs),
    rebalance: fromServiceVersions(
      "serviceRebalanceCommand",
      "Move tasks to nodes with more free capacity",
    ),
    release: createLeafCommand(
      "Release a replica from the node that holds its volumes",
      async () => (await import("./service-release.ts")).serviceReleaseCommand,
    ),
    rm: serviceRm,
    remove: alias(serviceRm),
    rollback: fromServiceUpdate(
      "serviceRollbackCommand",
      "Revert changes to a service's configuration",
    ),
    scale: createLeafCommand(
      "Scale one or multiple replicated services",
      async () => (await import("./service-scale.ts")).serviceScaleCommand,
    ),
    update: fromServiceUpdate("serviceUpdateCommand", "Update a service"),
    versions: fromServiceVersions(
      "serviceVersionsCommand",
      "List the versions that a service can be rolled back to",
    ),
  },
};

const nodeLs = fromNodes("nodeListCommand", "List nodes in the swarm");
const nodeRm = fromNodes("nodeRemoveCommand", "Remove one or more nodes from the swarm");

export const nodeCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages the nodes that services run on",
  usage: "node <subcommand> [options] [args]",
  help: "Every agent of a cluster is a node: servers are managers, clients are workers.",
  commands: {
    demote: fromNodes("nodeDemoteCommand", "Demote one or more nodes from manager in the swarm"),
    inspect: fromNodes("nodeInspectCommand", "Display detailed information on one or more nodes"),
    ls: nodeLs,
    list: alias(nodeLs),
    promote: fromNodes("nodePromoteCommand", "Promote one or more nodes to manager in the swarm"),
    ps: fromNodes(
      "nodePsCommand",
      "List tasks running on one or more nodes, defaults to current node",
    ),
    rm: nodeRm,
    remove: alias(nodeRm),
    update: fromNodes("nodeUpdateCommand", "Update a node"),
  },
};

export const swarmCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Creates, joins and manages a swarm",
  usage: "swarm <subcommand> [options] [args]",
  help: "Creates a cluster from a standalone agent, or joins the agent to an existing cluster. For example, on two machines:\n\n    $ kvorum swarm init --advertise-addr 10.0.0.1\n    $ kvorum swarm join --token SWMTKN-1-… 10.0.0.1:2377",
  commands: {
    ca: fromSwarm("swarmCaCommand", "Display and rotate the root CA"),
    init: fromSwarm("swarmInitCommand", "Initialize a swarm"),
    join: fromSwarm("swarmJoinCommand", "Join a swarm as a node and/or manager"),
    "join-token": fromSwarm("swarmJoinTokenCommand", "Manage join tokens"),
    leave: fromSwarm("swarmLeaveCommand", "Leave the swarm"),
    unlock: fromSwarm("swarmUnlockCommand", "Unlock swarm"),
    "unlock-key": fromSwarm("swarmUnlockKeyCommand", "Manage the unlock key"),
    update: fromSwarm("swarmUpdateCommand", "Update the swarm"),
  },
};

const secretLs = fromSecretsConfigs("secretListCommand", "List secrets");
const secretRm = fromSecretsConfigs("secretRemoveCommand", "Remove one or more secrets");

export const secretCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages secrets that services use",
  usage: "secret <subcommand> [options] [args]",
  help: "Secrets are stored in the cluster and delivered only to the tasks of services that reference them.",
  commands: {
    create: fromSecretsConfigs(
      "secretCreateCommand",
      "Create a secret from a file or STDIN as content",
    ),
    inspect: fromSecretsConfigs(
      "secretInspectCommand",
      "Display detailed information on one or more secrets",
    ),
    ls: secretLs,
    list: alias(secretLs),
    rm: secretRm,
    remove: alias(secretRm),
  },
};

const configRm = fromSecretsConfigs("configRemoveCommand", "Remove one or more configs");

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
    create: fromSecretsConfigs("configCreateCommand", "Create a config from a file or STDIN"),
    inspect: fromSecretsConfigs(
      "configInspectCommand",
      "Display detailed information on one or more configs",
    ),
    ls: fromSecretsConfigs("configListCommand", "List configs"),
    rm: configRm,
    remove: alias(configRm),
  },
};

const networkLs = fromNetworks("networkListCommand", "List networks");
const networkRm = fromNetworks("networkRemoveCommand", "Remove one or more networks");

export const networkCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages networks that services use",
  usage: "network <subcommand> [options] [args]",
  help: "Tasks on the same network can reach each other by service name.",
  commands: {
    create: fromNetworks("networkCreateCommand", "Create a network"),
    inspect: fromNetworks(
      "networkInspectCommand",
      "Display detailed information on one or more networks",
    ),
    ls: networkLs,
    list: alias(networkLs),
    rm: networkRm,
    remove: alias(networkRm),
  },
};

const stackLs = fromStack("stackListCommand", "List stacks");
const stackUp = fromStackDeploy(
  "stackDeployCommand",
  "Deploy a new stack or update an existing stack",
);
const stackRm = fromStack("stackRemoveCommand", "Remove one or more stacks");

export const stackCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Deploys services that a Compose file describes",
  usage: "stack <subcommand> [options] [args]",
  help: "A stack is a set of services that are defined in Compose files and deployed together. For example:\n\n    $ kvorum stack deploy -c compose.yaml shop\n    $ kvorum stack services shop",
  commands: {
    config: fromStackDeploy(
      "stackConfigCommand",
      "Outputs the final config file, after doing merges and interpolations",
    ),
    deploy: stackUp,
    up: alias(stackUp),
    ls: stackLs,
    list: alias(stackLs),
    ps: fromStack("stackPsCommand", "List the tasks in the stack"),
    rm: stackRm,
    remove: alias(stackRm),
    down: alias(stackRm),
    services: fromStack("stackServicesCommand", "List the services in the stack"),
  },
};
