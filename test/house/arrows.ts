/**
 * The rooms below src/ and whom each may import: down only, never in a circle. What an upper room must hand down goes through a port,
 * an interface in the lower room that `node` fills in. Across rooms one imports `room/index.ts`; `base` is imported by file.
 */
export const ARROWS: Readonly<Record<string, readonly string[]>> = {
  base: [],
  "platform/dial": ["base"],
  platform: ["base", "platform/dial"],
  model: ["base"],
  hcl: ["base"],
  config: ["base", "platform", "model", "hcl"],
  archive: ["base", "platform"],
  certificates: ["base"],
  "watch/core": ["base"],
  watch: ["base", "platform", "watch/core"],
  "raft/core": ["base"],
  "gossip/core": ["base"],
  state: ["base", "model"],
  filter: ["base", "model"],
  acl: ["base", "model", "hcl"],
  journal: ["base", "model"],
  raft: ["base", "platform", "raft/core"],
  gossip: ["base", "platform", "model", "gossip/core"],
  rpc: ["base", "platform", "model"],
  storage: ["base", "platform", "state", "raft"],
  server: ["base", "platform", "model", "acl", "state", "filter", "journal", "raft", "rpc", "archive"],
  logins: ["base", "platform", "filter", "server"],
  "orchestrator/plan": ["base", "model", "state"],
  orchestrator: ["base", "platform", "certificates", "model", "state", "server", "orchestrator/plan"],
  docker: ["base", "platform"],
  hostnet: ["base", "platform"],
  overlay: ["base", "platform", "model", "hostnet"],
  runner: ["base", "platform", "model", "docker"],
  traffic: ["base", "platform", "model", "hostnet"],
  engine: ["base", "platform", "model", "docker"],
  agent: ["base", "platform", "model", "filter", "gossip"],
  http: ["base", "platform", "model", "acl"],
  dns: ["base", "platform", "model"],
  ui: [],
  client: ["base", "platform/dial", "platform"],
  node: [
    "base",
    "platform",
    "certificates",
    "model",
    "config",
    "state",
    "acl",
    "raft",
    "gossip",
    "rpc",
    "storage",
    "server",
    "logins",
    "orchestrator",
    "docker",
    "runner",
    "engine",
    "agent",
    "http",
    "dns",
    "client",
    "watch",
  ],
  embed: ["base", "platform", "client", "watch", "config", "node"],
  swarm: [
    "base",
    "docker",
    "platform",
    "certificates",
    "model",
    "config",
    "storage",
    "server",
    "orchestrator",
    "docker",
    "runner",
    "overlay",
    "traffic",
    "engine",
    "agent",
    "dns",
    "node",
  ],
  cli: ["base", "platform", "model", "docker", "client", "watch", "config", "archive", "certificates", "node", "swarm"],
};

/** Rooms that see no world at all: no package, no `node:` module, no clock, no chance. */
export const PURE: readonly string[] = ["model", "raft/core", "gossip/core", "state", "filter", "watch/core", "orchestrator/plan", "hcl", "acl"];

/** The room that owns a path below the root of the project; `undefined` outside src/. */
export function roomOf(path: string): string | undefined {
  if (!path.startsWith("src/")) return undefined;
  if (path === "src/index.ts") return "embed"; // the names that the package exports
  const below = path.slice("src/".length);
  const rooms = Object.keys(ARROWS).filter((room) => below.startsWith(`${room}/`));
  return rooms.sort((a, b) => b.length - a.length)[0];
}
