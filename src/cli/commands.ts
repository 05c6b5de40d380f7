import { acl } from "./consul/acl/commands.ts";
import { config, network, node, secret, service, stack, swarm } from "./docker/groups.ts";
import { type Group, type Leaf, leaf, type Missing, missing } from "./tree.ts";

export type { Group, Leaf, Missing } from "./tree.ts";

const catalog: Group = {
  kind: "group",
  synopsis: "Reads the catalog",
  usage: "catalog <subcommand> [options] [args]",
  help: `Reads the catalog: everything that the agents of a datacenter have registered. For instance:

    $ kvorum catalog datacenters
    $ kvorum catalog nodes -service=web
    $ kvorum catalog services -tags`,
  commands: {
    datacenters: leaf("Lists the datacenters", async () => (await import("./consul/catalog-datacenters.ts")).catalogDatacenters),
    nodes: leaf("Lists the nodes of a datacenter", async () => (await import("./consul/catalog-nodes.ts")).catalogNodes),
    services: leaf("Lists the services of a datacenter", async () => (await import("./consul/catalog-services.ts")).catalogServices),
  },
};

const kv: Group = {
  kind: "group",
  synopsis: "Works with the key-value store",
  usage: "kv <subcommand> [options] [args]",
  help: `Works with the key-value store. For instance, write a key, read it, show its details, delete it:

    $ kvorum kv put config/limit 10
    $ kvorum kv get config/limit
    $ kvorum kv get -detailed config/limit
    $ kvorum kv delete config/limit`,
  commands: {
    delete: leaf("Deletes a key or all keys under a prefix", async () => (await import("./consul/kv-delete.ts")).kvDelete),
    export: leaf("Prints the keys under a prefix as JSON", async () => (await import("./consul/kv-export.ts")).kvExport),
    get: leaf("Reads or lists keys", async () => (await import("./consul/kv-get.ts")).kvGet),
    import: leaf("Writes keys from the JSON of an export", async () => (await import("./consul/kv-import.ts")).kvImport),
    put: leaf("Writes a key", async () => (await import("./consul/kv-put.ts")).kvPut),
  },
};

const raft: Group = {
  kind: "group",
  synopsis: "Manages the servers of the cluster",
  usage: "operator raft <subcommand> [options]",
  help: "Shows and changes which servers make up the cluster.",
  commands: {
    "add-peer": leaf("Adds a server (Kvorum only)", async () => (await import("./consul/raft-change.ts")).addPeer),
    "list-peers": leaf("Lists the servers", async () => (await import("./consul/raft-list-peers.ts")).listPeers),
    recover: leaf("Recovers a cluster that lost its quorum (Kvorum only)", async () => (await import("./consul/raft-recover.ts")).recoverCommand),
    "remove-peer": leaf("Removes a server", async () => (await import("./consul/raft-change.ts")).removePeer),
    "transfer-leader": leaf("Transfers leadership to another server (Kvorum only)", async () => (await import("./consul/raft-change.ts")).transferLeader),
  },
};

const autopilot: Group = {
  kind: "group",
  synopsis: "Shows and changes autopilot's settings",
  usage: "operator autopilot <subcommand> [options]",
  help: "Shows and changes how the cluster manages its own servers.",
  commands: {
    "get-config": leaf("Shows the settings", async () => (await import("./consul/autopilot.ts")).getConfig),
    "set-config": leaf("Changes settings", async () => (await import("./consul/autopilot.ts")).setConfig),
  },
};

const operator: Group = {
  kind: "group",
  synopsis: "Tools for cluster operators",
  usage: "operator <subcommand> [options]",
  help: "Tools for cluster operators. Used wrongly, they can stop the cluster or lose data.",
  commands: { autopilot, raft },
};

const services: Group = {
  kind: "group",
  synopsis: "Registers services that run outside Kvorum, for discovery",
  usage: "services <subcommand> [options] [args]",
  help: `Registers services with an agent and deregisters them. An agent is responsible for its own services; the catalog lists those of all
agents. For instance:

    $ kvorum services register web.json
    $ kvorum services deregister -id=web`,
  commands: {
    deregister: leaf("Deregisters services from an agent", async () => (await import("./consul/services-deregister.ts")).deregister),
    register: leaf("Registers services with an agent", async () => (await import("./consul/services-register.ts")).register),
  },
};

const snapshot: Group = {
  kind: "group",
  synopsis: "Saves, restores and inspects snapshots of the whole store",
  usage: "snapshot <subcommand> [options] [args]",
  help: `A snapshot is the whole store at one point in time, in one file:

    $ kvorum snapshot save backup.snap
    $ kvorum snapshot inspect backup.snap
    $ kvorum snapshot restore backup.snap`,
  commands: {
    inspect: leaf("Describes a snapshot file", async () => (await import("./consul/snapshot.ts")).snapshotInspect),
    restore: leaf("Replaces the store with a snapshot", async () => (await import("./consul/snapshot.ts")).snapshotRestore),
    save: leaf("Writes the store to a file", async () => (await import("./consul/snapshot.ts")).snapshotSave),
  },
};

const tls: Group = {
  kind: "group",
  synopsis: "Makes certificates",
  usage: "tls <subcommand> <subcommand> [options]",
  help: `Makes a certificate authority for a cluster and the certificates of its agents, in the current folder:

    $ kvorum tls ca create
    $ kvorum tls cert create -server
    $ kvorum tls cert create -client`,
  commands: {
    ca: {
      kind: "group",
      synopsis: "Makes certificate authorities",
      usage: "tls ca <subcommand> [options]",
      help: "Makes certificate authorities.",
      commands: { create: leaf("Makes a certificate authority", async () => (await import("./consul/tls.ts")).caCreate) },
    },
    cert: {
      kind: "group",
      synopsis: "Makes certificates of an authority",
      usage: "tls cert <subcommand> [options]",
      help: "Makes certificates of an authority.",
      commands: { create: leaf("Makes a certificate", async () => (await import("./consul/tls.ts")).certCreate) },
    },
  },
};

/** The commands of Consul 1.8.7 and those of the docker command line that are about a cluster, in the order of their names. */
export const COMMANDS: Readonly<Record<string, Leaf | Group | Missing>> = {
  acl,
  agent: leaf("Runs an agent", async () => (await import("./consul/agent.ts")).agent),
  catalog,
  config,
  connect: missing("Works with Connect"),
  debug: leaf("Records what an agent does, to help find a fault", async () => (await import("./consul/debug.ts")).debug),
  event: leaf("Fires an event", async () => (await import("./consul/event.ts")).fireEvent),
  exec: leaf("Runs a command on nodes", async () => (await import("./consul/exec.ts")).exec),
  "force-leave": leaf("Removes a failed member from the cluster", async () => (await import("./consul/force-leave.ts")).forceLeave),
  info: leaf("Shows the state of a running agent in figures", async () => (await import("./consul/info.ts")).info),
  init: leaf("Begins a secure cluster (Kvorum only)", async () => (await import("./docker/init.ts")).init),
  intention: missing("Works with Connect intentions"),
  join: leaf("Makes an agent join a cluster", async () => (await import("./consul/join.ts")).join),
  keygen: leaf("Makes an encryption key", async () => (await import("./consul/keygen.ts")).keygen),
  keyring: leaf("Manages the keys of gossip encryption", async () => (await import("./consul/keyring.ts")).keyring),
  kv,
  leave: leaf("Makes an agent leave its cluster and stop", async () => (await import("./consul/agent-asks.ts")).leave),
  lock: leaf("Runs a command while holding a lock", async () => (await import("./consul/lock.ts")).lock),
  login: leaf("Logs in by an auth method", async () => (await import("./consul/acl/others.ts")).login),
  logout: leaf("Removes a token made by login", async () => (await import("./consul/acl/others.ts")).logout),
  maint: leaf("Takes a node or service out of use for maintenance", async () => (await import("./consul/maint.ts")).maint),
  members: leaf("Lists the members of a cluster", async () => (await import("./consul/members.ts")).members),
  monitor: leaf("Streams the log of an agent", async () => (await import("./consul/monitor.ts")).monitor),
  network,
  node,
  operator,
  reload: leaf("Reloads the configuration of an agent", async () => (await import("./consul/agent-asks.ts")).reload),
  rtt: leaf("Estimates the time between two nodes", async () => (await import("./consul/rtt.ts")).rtt),
  secret,
  service,
  services,
  snapshot,
  stack,
  swarm,
  tls,
  validate: leaf("Checks configuration files", async () => (await import("./consul/validate.ts")).validate),
  version: leaf("Prints the version", async () => (await import("./consul/version.ts")).versionCommand),
  watch: leaf("Runs a command whenever keys, services or nodes change", async () => (await import("./consul/watch.ts")).watch),
  why: leaf("Explains why tasks are where they are", async () => (await import("./docker/why.ts")).why),
};
