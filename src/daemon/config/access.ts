import type { Reader } from "./reader.ts";
import { ACCESS, TOKENS } from "./table/access.ts";
import { type ValuesOf, valuesOf } from "./table/entry.ts";

export type DownPolicy = "allow" | "deny" | "extend-cache" | "async-cache";

/** `acl`, and the keys that it had before Consul 1.4. Durations in milliseconds. */
export interface AccessConfig extends Omit<ValuesOf<typeof ACCESS>, "defaultPolicy" | "downPolicy"> {
  readonly defaultPolicy: "allow" | "deny";
  /** What a client does with tokens while it reaches no server. */
  readonly downPolicy: DownPolicy;
  readonly tokens: AgentTokens;
}
/** The agent's own tokens; empty: none. */
export type AgentTokens = ValuesOf<typeof TOKENS>;

const DOWN_POLICIES: readonly DownPolicy[] = ["allow", "deny", "extend-cache", "async-cache"];

export function accessConfig(from: Reader): AccessConfig {
  const { defaultPolicy, downPolicy, ...others } = valuesOf(from, ACCESS);
  const enabled = from.has("acl.enabled") ? others.enabled : from.string("acl_datacenter") !== "";
  const known = DOWN_POLICIES.find((policy) => policy === downPolicy);
  if (enabled && defaultPolicy !== "allow" && defaultPolicy !== "deny")
    from.errors.push(`acl.default_policy: ${JSON.stringify(defaultPolicy)} is neither "allow" nor "deny"`);
  if (enabled && known === undefined) from.errors.push(`acl.down_policy: ${JSON.stringify(downPolicy)} is none of ${DOWN_POLICIES.join(", ")}`);
  return {
    ...others,
    enabled,
    defaultPolicy: defaultPolicy === "deny" ? "deny" : "allow",
    downPolicy: known ?? "extend-cache",
    tokens: valuesOf(from, TOKENS),
  };
}
