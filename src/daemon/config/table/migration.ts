import { stringListSetting, stringSetting } from "./entry.ts";

export const MIGRATION_SETTINGS = {
  consulDataDir: stringSetting(
    "migration.consul_data_dir",
    "Data directory of the Consul agent that this agent replaces. The agent imports its node ID, services, checks, maintenance flags, tokens and gossip keys, and leaves it unchanged.",
    { own: true },
  ),
  consulServers: stringListSetting(
    "migration.consul_servers",
    "HTTP or HTTPS addresses of Consul's servers, such as `https://10.0.0.1:8501`. The agent relays requests to them until `kvorum migrate cutover` makes Kvorum's servers active.",
    { own: true },
  ),
  token: stringSetting(
    "migration.token",
    'Token with which the agent takes part in cutovers and reads ACL policies. It needs `acl = "read"` and write access to the keys under `kvorum/migration/`.',
    { own: true, secret: true },
  ),
  snapshot: stringSetting(
    "migration.snapshot",
    "Snapshot that a new cluster restores before it serves requests. Set it on every server.",
    { own: true },
  ),
};
