import { type CommandGroup, type LeafCommand, leaf, unimplemented } from "../tree.ts";

function alias({ synopsis, load }: LeafCommand): LeafCommand {
  return { kind: "command", synopsis, load, alias: true };
}

const serviceLs = leaf(
  "List services",
  async () => (await import("./service-list.ts")).serviceList,
);
const servicePs = leaf(
  "List the tasks of one or more services",
  async () => (await import("./service-ps.ts")).servicePs,
);
const serviceRm = leaf(
  "Remove one or more services",
  async () => (await import("./service-inspect.ts")).serviceRemove,
);

export const service: CommandGroup = {
  kind: "group",
  synopsis: "Runs and scales containers or processes on the cluster",
  usage: "service <subcommand> [options] [args]",
  help: "A service is a program that the cluster keeps running. Commands, options and output match the Docker CLI. For example:\n\n    $ kvorum service create --name web --replicas 3 process node examples/hello-server.js\n    $ kvorum service ps web",
  commands: {
    create: leaf(
      "Create a new service",
      async () => (await import("./service-create.ts")).serviceCreate,
    ),
    inspect: leaf(
      "Display detailed information on one or more services",
      async () => (await import("./service-inspect.ts")).serviceInspect,
    ),
    ls: serviceLs,
    list: alias(serviceLs),
    logs: leaf(
      "Fetch the logs of a service or task",
      async () => (await import("./service-logs.ts")).serviceLogs,
    ),
    promote: leaf(
      "Resume an update that is paused after its canaries",
      async () => (await import("./service-versions.ts")).servicePromote,
    ),
    ps: servicePs,
    tasks: alias(servicePs),
    rebalance: leaf(
      "Move tasks to nodes with more free capacity",
      async () => (await import("./service-versions.ts")).serviceRebalance,
    ),
    release: leaf(
      "Release a replica from the node that holds its volumes",
      async () => (await import("./service-release.ts")).serviceRelease,
    ),
    rm: serviceRm,
    remove: alias(serviceRm),
    rollback: leaf(
      "Revert changes to a service's configuration",
      async () => (await import("./service-update.ts")).serviceRollback,
    ),
    scale: leaf(
      "Scale one or multiple replicated services",
      async () => (await import("./service-scale.ts")).serviceScale,
    ),
    update: leaf(
      "Update a service",
      async () => (await import("./service-update.ts")).serviceUpdate,
    ),
    versions: leaf(
      "List the versions that a service can be rolled back to",
      async () => (await import("./service-versions.ts")).serviceVersions,
    ),
  },
};

const nodeLs = leaf("List nodes in the swarm", async () => (await import("./nodes.ts")).nodeList);
const nodeRm = leaf(
  "Remove one or more nodes from the swarm",
  async () => (await import("./nodes.ts")).nodeRemove,
);

export const node: CommandGroup = {
  kind: "group",
  synopsis: "Manages the nodes that services run on",
  usage: "node <subcommand> [options] [args]",
  help: "Every agent of a cluster is a node: servers are managers, clients are workers.",
  commands: {
    demote: leaf(
      "Demote one or more nodes from manager in the swarm",
      async () => (await import("./nodes.ts")).nodeDemote,
    ),
    inspect: leaf(
      "Display detailed information on one or more nodes",
      async () => (await import("./nodes.ts")).nodeInspect,
    ),
    ls: nodeLs,
    list: alias(nodeLs),
    promote: leaf(
      "Promote one or more nodes to manager in the swarm",
      async () => (await import("./nodes.ts")).nodePromote,
    ),
    ps: leaf(
      "List tasks running on one or more nodes, defaults to current node",
      async () => (await import("./nodes.ts")).nodePs,
    ),
    rm: nodeRm,
    remove: alias(nodeRm),
    update: leaf("Update a node", async () => (await import("./nodes.ts")).nodeUpdate),
  },
};

export const swarm: CommandGroup = {
  kind: "group",
  synopsis: "Creates, joins and manages a swarm",
  usage: "swarm <subcommand> [options] [args]",
  help: "Creates a cluster from a standalone agent, or joins the agent to an existing cluster. For example, on two machines:\n\n    $ kvorum swarm init --advertise-addr 10.0.0.1\n    $ kvorum swarm join --token SWMTKN-1-… 10.0.0.1:2377",
  commands: {
    ca: leaf("Display and rotate the root CA", async () => (await import("./swarm.ts")).swarmCa),
    init: leaf("Initialize a swarm", async () => (await import("./swarm.ts")).swarmInit),
    join: leaf(
      "Join a swarm as a node and/or manager",
      async () => (await import("./swarm.ts")).swarmJoin,
    ),
    "join-token": leaf(
      "Manage join tokens",
      async () => (await import("./swarm.ts")).swarmJoinToken,
    ),
    leave: leaf("Leave the swarm", async () => (await import("./swarm.ts")).swarmLeave),
    unlock: leaf("Unlock swarm", async () => (await import("./swarm.ts")).swarmUnlock),
    "unlock-key": leaf(
      "Manage the unlock key",
      async () => (await import("./swarm.ts")).swarmUnlockKey,
    ),
    update: leaf("Update the swarm", async () => (await import("./swarm.ts")).swarmUpdate),
  },
};

const secretLs = leaf(
  "List secrets",
  async () => (await import("./secrets-configs.ts")).secretList,
);
const secretRm = leaf(
  "Remove one or more secrets",
  async () => (await import("./secrets-configs.ts")).secretRemove,
);

export const secret: CommandGroup = {
  kind: "group",
  synopsis: "Manages secrets that services use",
  usage: "secret <subcommand> [options] [args]",
  help: "Secrets are stored in the cluster and delivered only to the tasks of services that reference them.",
  commands: {
    create: leaf(
      "Create a secret from a file or STDIN as content",
      async () => (await import("./secrets-configs.ts")).secretCreate,
    ),
    inspect: leaf(
      "Display detailed information on one or more secrets",
      async () => (await import("./secrets-configs.ts")).secretInspect,
    ),
    ls: secretLs,
    list: alias(secretLs),
    rm: secretRm,
    remove: alias(secretRm),
  },
};

const configRm = leaf(
  "Remove one or more configs",
  async () => (await import("./secrets-configs.ts")).configRemove,
);

/** `config` is the only command name that both Docker and Consul use. */
export const config: CommandGroup = {
  kind: "group",
  synopsis: "Manages configuration files that services use",
  usage: "config <subcommand> [options] [args]",
  help: "A config is a file that is mounted into the containers of a service. Consul's centralized configuration, which uses the same command name, is not supported yet.",
  commands: {
    create: leaf(
      "Create a config from a file or STDIN",
      async () => (await import("./secrets-configs.ts")).configCreate,
    ),
    delete: unimplemented("Deletes a config entry"),
    inspect: leaf(
      "Display detailed information on one or more configs",
      async () => (await import("./secrets-configs.ts")).configInspect,
    ),
    list: unimplemented("Lists config entries"),
    ls: leaf("List configs", async () => (await import("./secrets-configs.ts")).configList),
    read: unimplemented("Reads a config entry"),
    rm: configRm,
    remove: alias(configRm),
    write: unimplemented("Writes a config entry"),
  },
};

const networkLs = leaf("List networks", async () => (await import("./networks.ts")).networkList);
const networkRm = leaf(
  "Remove one or more networks",
  async () => (await import("./networks.ts")).networkRemove,
);

export const network: CommandGroup = {
  kind: "group",
  synopsis: "Manages networks that services use",
  usage: "network <subcommand> [options] [args]",
  help: "Tasks on the same network can reach each other by service name.",
  commands: {
    create: leaf("Create a network", async () => (await import("./networks.ts")).networkCreate),
    inspect: leaf(
      "Display detailed information on one or more networks",
      async () => (await import("./networks.ts")).networkInspect,
    ),
    ls: networkLs,
    list: alias(networkLs),
    rm: networkRm,
    remove: alias(networkRm),
  },
};

const stackLs = leaf("List stacks", async () => (await import("./stack.ts")).stackList);
const stackUp = leaf(
  "Deploy a new stack or update an existing stack",
  async () => (await import("./stack-deploy.ts")).stackDeploy,
);
const stackRm = leaf(
  "Remove one or more stacks",
  async () => (await import("./stack.ts")).stackRemove,
);

export const stack: CommandGroup = {
  kind: "group",
  synopsis: "Deploys services that a Compose file describes",
  usage: "stack <subcommand> [options] [args]",
  help: "A stack is a set of services that are defined in Compose files and deployed together. For example:\n\n    $ kvorum stack deploy -c compose.yaml shop\n    $ kvorum stack services shop",
  commands: {
    config: leaf(
      "Outputs the final config file, after doing merges and interpolations",
      async () => (await import("./stack-deploy.ts")).stackConfig,
    ),
    deploy: stackUp,
    up: alias(stackUp),
    ls: stackLs,
    list: alias(stackLs),
    ps: leaf("List the tasks in the stack", async () => (await import("./stack.ts")).stackPs),
    rm: stackRm,
    remove: alias(stackRm),
    services: leaf(
      "List the services in the stack",
      async () => (await import("./stack.ts")).stackServices,
    ),
  },
};
