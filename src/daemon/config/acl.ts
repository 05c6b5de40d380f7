import type { ConfigReader } from "./reader.ts";
import { ACL_SETTINGS, ACL_TOKEN_SETTINGS } from "./table/acl.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";

type AclDownPolicy = "allow" | "deny" | "extend-cache" | "async-cache";

/**
 * The `acl` settings, including the legacy keys from before Consul 1.4. Durations are in
 * milliseconds.
 */
export interface AclConfig
  extends Omit<SettingValues<typeof ACL_SETTINGS>, "defaultPolicy" | "downPolicy"> {
  readonly defaultPolicy: "allow" | "deny";
  /** How a client agent resolves tokens while no server is reachable. */
  readonly downPolicy: AclDownPolicy;
  readonly tokens: AgentTokens;
}
/** The agent's own tokens. An empty string means unset. */
export type AgentTokens = SettingValues<typeof ACL_TOKEN_SETTINGS>;

const DOWN_POLICIES: readonly AclDownPolicy[] = ["allow", "deny", "extend-cache", "async-cache"];

export function readAclConfig(reader: ConfigReader): AclConfig {
  const { defaultPolicy, downPolicy, ...others } = readSettings(reader, ACL_SETTINGS);
  const enabled = reader.has("acl.enabled")
    ? others.enabled
    : reader.string("acl_datacenter") !== "";
  if (!enabled && !reader.has("acl.enabled") && defaultPolicy === "deny")
    reader.errors.push(
      'acl.default_policy is "deny", but ACLs are off, so everyone would have full access. ' +
        "Set acl.enabled to true, or to false if ACLs should stay off",
    );
  const known = DOWN_POLICIES.find((policy) => policy === downPolicy);
  if (enabled && defaultPolicy !== "allow" && defaultPolicy !== "deny")
    reader.errors.push(
      `acl.default_policy: ${JSON.stringify(defaultPolicy)} is neither "allow" nor "deny"`,
    );
  if (enabled && known === undefined)
    reader.errors.push(
      `acl.down_policy: ${JSON.stringify(downPolicy)} is none of ${DOWN_POLICIES.join(", ")}`,
    );
  return {
    ...others,
    enabled,
    defaultPolicy: defaultPolicy === "deny" ? "deny" : "allow",
    downPolicy: known ?? "extend-cache",
    tokens: readSettings(reader, ACL_TOKEN_SETTINGS),
  };
}
