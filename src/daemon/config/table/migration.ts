import { stringSetting } from "./entry.ts";

export const MIGRATION_SETTINGS = {
  consulDataDir: stringSetting(
    "migration.consul_data_dir",
    "Data directory of the Consul agent that this agent replaces. The agent imports its node ID, services, checks, maintenance flags, tokens and gossip keys, and leaves it unchanged.",
    { own: true },
  ),
  snapshot: stringSetting(
    "migration.snapshot",
    "Snapshot that a new cluster restores before it serves requests. Set it on every server.",
    { own: true },
  ),
};
