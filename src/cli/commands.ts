import { backupCommandGroup } from "./backups/group.ts";
import { aclCommandGroup } from "./consul/acl/commands.ts";
import { contextCommandGroup } from "./context/group.ts";
import { composeCommandGroup } from "./docker/compose/group.ts";
import {
  configCommandGroup,
  networkCommandGroup,
  nodeCommandGroup,
  secretCommandGroup,
  serviceCommandGroup,
  stackCommandGroup,
  swarmCommandGroup,
} from "./docker/groups.ts";
import { migrateCommandGroup } from "./migrate/group.ts";
import { notifyCommandGroup } from "./notify/group.ts";
import {
  type CommandGroup,
  createLeafCommand,
  createUnimplementedCommand,
  type LeafCommand,
  type UnimplementedCommand,
} from "./tree.ts";
import { volumeCommandGroup } from "./volumes/group.ts";

export type { CommandGroup, LeafCommand, UnimplementedCommand } from "./tree.ts";

const catalog: CommandGroup = {
  kind: "group",
  synopsis: "Reads the catalog, and registers external services",
  usage: "catalog <subcommand> [options] [args]",
  help: "Reads the catalog, which contains everything that a datacenter's agents have registered. For example:\n\n    $ kvorum catalog datacenters\n    $ kvorum catalog nodes -service=web\n    $ kvorum catalog services -tags",
  commands: {
    datacenters: createLeafCommand(
      "Lists the datacenters",
      async () => (await import("./consul/catalog-datacenters.ts")).catalogDatacentersCommand,
    ),
    deregister: createLeafCommand(
      "Removes a service or a node",
      async () => (await import("./catalog/external.ts")).catalogDeregisterCommand,
    ),
    nodes: createLeafCommand(
      "Lists the nodes of a datacenter",
      async () => (await import("./consul/catalog-nodes.ts")).catalogNodesCommand,
    ),
    register: createLeafCommand(
      "Registers an external service with a health check",
      async () => (await import("./catalog/external.ts")).catalogRegisterCommand,
    ),
    services: createLeafCommand(
      "Lists the services of a datacenter",
      async () => (await import("./consul/catalog-services.ts")).catalogServicesCommand,
    ),
    watch: createLeafCommand(
      "Prints each change to a service's instances (Kvorum only)",
      async () => (await import("./consul/watch-changes.ts")).catalogWatchCommand,
    ),
  },
};

/** Docker's `config` commands, plus Consul's commands for config entries. */
const config: CommandGroup = {
  ...configCommandGroup,
  commands: {
    ...configCommandGroup.commands,
    delete: createLeafCommand(
      "Deletes a config entry",
      async () => (await import("./consul/config-entries.ts")).configEntryDeleteCommand,
    ),
    list: createLeafCommand(
      "Lists config entries",
      async () => (await import("./consul/config-entries.ts")).configEntryListCommand,
    ),
    read: createLeafCommand(
      "Reads a config entry",
      async () => (await import("./consul/config-entries.ts")).configEntryReadCommand,
    ),
    write: createLeafCommand(
      "Writes a config entry",
      async () => (await import("./consul/config-entries.ts")).configEntryWriteCommand,
    ),
  },
};

const kv: CommandGroup = {
  kind: "group",
  synopsis: "Reads and writes the key-value store",
  usage: "kv <subcommand> [options] [args]",
  help: "Reads and writes the key-value store. For example, to write a key, read it, show its metadata and delete it:\n\n    $ kvorum kv put config/limit 10\n    $ kvorum kv get config/limit\n    $ kvorum kv get -detailed config/limit\n    $ kvorum kv delete config/limit",
  commands: {
    delete: createLeafCommand(
      "Deletes a key or all keys under a prefix",
      async () => (await import("./consul/kv-delete.ts")).kvDeleteCommand,
    ),
    export: createLeafCommand(
      "Prints the keys under a prefix as JSON",
      async () => (await import("./consul/kv-export.ts")).kvExportCommand,
    ),
    get: createLeafCommand(
      "Reads or lists keys",
      async () => (await import("./consul/kv-get.ts")).kvGetCommand,
    ),
    history: createLeafCommand(
      "Lists the changes of a key or prefix",
      async () => (await import("./history/commands.ts")).kvHistoryCommand,
    ),
    import: createLeafCommand(
      "Imports keys from a JSON export",
      async () => (await import("./consul/kv-import.ts")).kvImportCommand,
    ),
    "purge-history": createLeafCommand(
      "Deletes the earlier versions of keys",
      async () => (await import("./history/commands.ts")).kvPurgeHistoryCommand,
    ),
    put: createLeafCommand(
      "Writes a key",
      async () => (await import("./consul/kv-put.ts")).kvPutCommand,
    ),
    restore: createLeafCommand(
      "Returns a prefix to an earlier state",
      async () => (await import("./history/restore.ts")).kvRestoreCommand,
    ),
    retain: createLeafCommand(
      "Turns on durable history for a prefix",
      async () => (await import("./history/commands.ts")).kvRetainCommand,
    ),
    watch: createLeafCommand(
      "Prints each change under a prefix (Kvorum only)",
      async () => (await import("./consul/watch-changes.ts")).kvWatchCommand,
    ),
  },
};

const raft: CommandGroup = {
  kind: "group",
  synopsis: "Manages the servers of the cluster",
  usage: "operator raft <subcommand> [options]",
  help: "Shows and changes the Raft peer configuration.",
  commands: {
    "add-peer": createLeafCommand(
      "Adds a server (Kvorum only)",
      async () => (await import("./consul/raft-change.ts")).addPeerCommand,
    ),
    "list-peers": createLeafCommand(
      "Lists the servers",
      async () => (await import("./consul/raft-list-peers.ts")).listPeersCommand,
    ),
    recover: createLeafCommand(
      "Recovers a cluster that lost its quorum (Kvorum only)",
      async () => (await import("./consul/raft-recover.ts")).raftRecoverCommand,
    ),
    "remove-peer": createLeafCommand(
      "Removes a server",
      async () => (await import("./consul/raft-change.ts")).removePeerCommand,
    ),
    "transfer-leader": createLeafCommand(
      "Transfers leadership to another server (Kvorum only)",
      async () => (await import("./consul/raft-change.ts")).transferLeaderCommand,
    ),
  },
};

const autopilot: CommandGroup = {
  kind: "group",
  synopsis: "Shows and changes autopilot's settings",
  usage: "operator autopilot <subcommand> [options]",
  help: "Shows and changes the settings of autopilot, which manages the cluster's servers automatically.",
  commands: {
    "get-config": createLeafCommand(
      "Shows the settings",
      async () => (await import("./consul/autopilot.ts")).autopilotGetConfigCommand,
    ),
    "set-config": createLeafCommand(
      "Changes settings",
      async () => (await import("./consul/autopilot.ts")).autopilotSetConfigCommand,
    ),
    state: createLeafCommand(
      "Shows the health of the servers",
      async () => (await import("./consul/operator-state.ts")).autopilotStateCommand,
    ),
  },
};

const usage: CommandGroup = {
  kind: "group",
  synopsis: "Shows the size of the catalog",
  usage: "operator usage <subcommand> [options]",
  help: "Shows the size of the catalog.",
  commands: {
    instances: createLeafCommand(
      "Counts the service instances",
      async () => (await import("./consul/operator-state.ts")).usageInstancesCommand,
    ),
  },
};

const operator: CommandGroup = {
  kind: "group",
  synopsis: "Tools for cluster operators",
  usage: "operator <subcommand> [options]",
  help: "Tools for cluster operators. Incorrect use can cause an outage or data loss.",
  commands: { autopilot, raft, usage },
};

const services: CommandGroup = {
  kind: "group",
  synopsis: "Registers services that run outside Kvorum, for discovery",
  usage: "services <subcommand> [options] [args]",
  help: "Registers and deregisters services with an agent. Each agent manages its own services, and the catalog lists the services\nof all agents. For example:\n\n    $ kvorum services register web.json\n    $ kvorum services deregister -id=web",
  commands: {
    deregister: createLeafCommand(
      "Deregisters services from an agent",
      async () => (await import("./consul/services-deregister.ts")).servicesDeregisterCommand,
    ),
    register: createLeafCommand(
      "Registers services with an agent",
      async () => (await import("./consul/services-register.ts")).servicesRegisterCommand,
    ),
  },
};

const snapshot: CommandGroup = {
  kind: "group",
  synopsis: "Saves, restores and inspects snapshots of the whole store",
  usage: "snapshot <subcommand> [options] [args]",
  help: "A snapshot is a point-in-time copy of the entire store in a single file. For example:\n\n    $ kvorum snapshot save backup.snap\n    $ kvorum snapshot inspect backup.snap\n    $ kvorum snapshot restore backup.snap",
  commands: {
    decode: createLeafCommand(
      "Prints the records of a snapshot file as JSON",
      async () => (await import("./consul/snapshot-inspect.ts")).snapshotDecodeCommand,
    ),
    inspect: createLeafCommand(
      "Describes a snapshot file",
      async () => (await import("./consul/snapshot-inspect.ts")).snapshotInspectCommand,
    ),
    restore: createLeafCommand(
      "Replaces the store with a snapshot",
      async () => (await import("./consul/snapshot.ts")).snapshotRestoreCommand,
    ),
    save: createLeafCommand(
      "Writes the store to a file",
      async () => (await import("./consul/snapshot.ts")).snapshotSaveCommand,
    ),
  },
};

const tls: CommandGroup = {
  kind: "group",
  synopsis: "Creates CAs and TLS certificates",
  usage: "tls <subcommand> <subcommand> [options]",
  help: "Creates a cluster's certificate authority (CA) and agent certificates in the current directory:\n\n    $ kvorum tls ca create\n    $ kvorum tls cert create -server\n    $ kvorum tls cert create -client",
  commands: {
    ca: {
      kind: "group",
      synopsis: "Creates certificate authorities",
      usage: "tls ca <subcommand> [options]",
      help: "Creates certificate authorities.",
      commands: {
        create: createLeafCommand(
          "Creates a certificate authority",
          async () => (await import("./consul/tls.ts")).caCreateCommand,
        ),
      },
    },
    cert: {
      kind: "group",
      synopsis: "Creates certificates signed by a CA",
      usage: "tls cert <subcommand> [options]",
      help: "Creates certificates signed by a CA.",
      commands: {
        create: createLeafCommand(
          "Creates a certificate",
          async () => (await import("./consul/tls.ts")).certCreateCommand,
        ),
      },
    },
    renew: createLeafCommand(
      "Renews a route's ACME certificate (Kvorum only)",
      async () => (await import("./docker/tls-renew.ts")).tlsRenewCommand,
    ),
  },
};

/**
 * All top-level commands in alphabetical order: those of Consul 1.8.7, and the Docker CLI's cluster
 * commands.
 */
export const COMMANDS: Readonly<Record<string, LeafCommand | CommandGroup | UnimplementedCommand>> =
  {
    acl: aclCommandGroup,
    agent: createLeafCommand(
      "Runs an agent",
      async () => (await import("./consul/agent.ts")).agentCommand,
    ),
    backup: backupCommandGroup,
    catalog,
    compose: composeCommandGroup,
    config,
    connect: createUnimplementedCommand("Works with Connect"),
    context: contextCommandGroup,
    debug: createLeafCommand(
      "Captures debugging information from an agent",
      async () => (await import("./consul/debug.ts")).debugCommand,
    ),
    event: createLeafCommand(
      "Fires an event",
      async () => (await import("./consul/event.ts")).eventCommand,
    ),
    events: createLeafCommand(
      "Lists and follows what has happened in the cluster",
      async () => (await import("./events.ts")).eventsCommand,
    ),
    exec: createLeafCommand(
      "Runs a command on nodes",
      async () => (await import("./consul/exec.ts")).execCommand,
    ),
    "force-leave": createLeafCommand(
      "Removes a failed member from the cluster",
      async () => (await import("./consul/force-leave.ts")).forceLeaveCommand,
    ),
    info: createLeafCommand(
      "Shows statistics for a running agent",
      async () => (await import("./consul/info.ts")).infoCommand,
    ),
    init: createLeafCommand(
      "Initializes a secure cluster (Kvorum only)",
      async () => (await import("./docker/init.ts")).initCommand,
    ),
    intention: createUnimplementedCommand("Works with Connect intentions"),
    join: createLeafCommand(
      "Joins an agent to a cluster",
      async () => (await import("./consul/join.ts")).joinCommand,
    ),
    keygen: createLeafCommand(
      "Generates a gossip encryption key",
      async () => (await import("./consul/keygen.ts")).keygenCommand,
    ),
    kubeconfig: createLeafCommand(
      "Prints a configuration for kubectl and Helm (Kvorum only)",
      async () => (await import("./kubeconfig.ts")).kubeconfigCommand,
    ),
    keyring: createLeafCommand(
      "Manages gossip encryption keys",
      async () => (await import("./consul/keyring.ts")).keyringCommand,
    ),
    kv,
    leave: createLeafCommand(
      "Gracefully leaves the cluster and stops the agent",
      async () => (await import("./consul/agent-control.ts")).leaveCommand,
    ),
    lock: createLeafCommand(
      "Runs a command while holding a lock",
      async () => (await import("./consul/lock.ts")).lockCommand,
    ),
    login: createLeafCommand(
      "Logs in with an auth method",
      async () => (await import("./consul/acl/misc-commands.ts")).loginCommand,
    ),
    logout: createLeafCommand(
      "Deletes a token created by login",
      async () => (await import("./consul/acl/misc-commands.ts")).logoutCommand,
    ),
    maint: createLeafCommand(
      "Controls maintenance mode for a node or service",
      async () => (await import("./consul/maint.ts")).maintCommand,
    ),
    members: createLeafCommand(
      "Lists the members of a cluster",
      async () => (await import("./consul/members.ts")).membersCommand,
    ),
    migrate: migrateCommandGroup,
    monitor: createLeafCommand(
      "Streams the log of an agent",
      async () => (await import("./consul/monitor.ts")).monitorCommand,
    ),
    network: networkCommandGroup,
    node: nodeCommandGroup,
    notify: notifyCommandGroup,
    operator,
    reload: createLeafCommand(
      "Reloads the configuration of an agent",
      async () => (await import("./consul/agent-control.ts")).reloadCommand,
    ),
    rtt: createLeafCommand(
      "Estimates the round-trip time between two nodes",
      async () => (await import("./consul/rtt.ts")).rttCommand,
    ),
    secret: secretCommandGroup,
    service: serviceCommandGroup,
    services,
    snapshot,
    stack: stackCommandGroup,
    status: createLeafCommand(
      "Shows the cluster's problems, with an exit status for monitoring",
      async () => (await import("./status.ts")).statusCommand,
    ),
    swarm: swarmCommandGroup,
    tls,
    top: createLeafCommand(
      "Shows the resource usage of nodes, services and tasks",
      async () => (await import("./top.ts")).topCommand,
    ),
    validate: createLeafCommand(
      "Checks configuration files",
      async () => (await import("./consul/validate.ts")).validateCommand,
    ),
    version: createLeafCommand(
      "Prints the version",
      async () => (await import("./consul/version.ts")).versionCommand,
    ),
    volume: volumeCommandGroup,
    watch: createLeafCommand(
      "Runs a command whenever keys, services or nodes change",
      async () => (await import("./consul/watch.ts")).watchCommand,
    ),
    why: createLeafCommand(
      "Explains task placement",
      async () => (await import("./docker/why.ts")).whyCommand,
    ),
  };
