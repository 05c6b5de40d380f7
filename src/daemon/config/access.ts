import type { ConfigReader } from "./reader.ts";
import { ACCESS, TOKENS } from "./table/access.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";

export type DownPolicy = "allow" | "deny" | "extend-cache" | "async-cache";

/**
 * The `acl` settings, including the legacy keys from before Consul 1.4. Durations are in
 * milliseconds.
 */
export interface AccessConfig
  extends Omit<SettingValues<typeof ACCESS>, "defaultPolicy" | "downPolicy"> {
  readonly defaultPolicy: "allow" | "deny";
  /** How a client agent resolves tokens while no server is reachable. */
  readonly downPolicy: DownPolicy;
  readonly tokens: AgentTokens;
}
/** The agent's own tokens. An empty string means unset. */
export type AgentTokens = SettingValues<typeof TOKENS>;

const DOWN_POLICIES: readonly DownPolicy[] = ["allow", "deny", "extend-cache", "async-cache"];

export function accessConfig(from: ConfigReader): AccessConfig {
  const { defaultPolicy, downPolicy, ...others } = readSettings(from, ACCESS);
  const enabled = from.has("acl.enabled") ? others.enabled : from.string("acl_datacenter") !== "";
  const known = DOWN_POLICIES.find((policy) => policy === downPolicy);
  if (enabled && defaultPolicy !== "allow" && defaultPolicy !== "deny")
    from.errors.push(
      `acl.default_policy: ${JSON.stringify(defaultPolicy)} is neither "allow" nor "deny"`,
    );
  if (enabled && known === undefined)
    from.errors.push(
      `acl.down_policy: ${JSON.stringify(downPolicy)} is none of ${DOWN_POLICIES.join(", ")}`,
    );
  return {
    ...others,
    enabled,
    defaultPolicy: defaultPolicy === "deny" ? "deny" : "allow",
    downPolicy: known ?? "extend-cache",
    tokens: readSettings(from, TOKENS),
  };
}
