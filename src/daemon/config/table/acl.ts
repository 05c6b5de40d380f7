import { boolSetting, durationSetting, stringSetting } from "./entry.ts";

export const ACL_SETTINGS = {
  enabled: boolSetting("acl.enabled", "Enables access control (ACLs).", { compared: "access" }),
  defaultPolicy: stringSetting(
    "acl.default_policy",
    "Policy for operations that no rule of the token covers: allow or deny.",
    {
      default: "allow",
      legacyKey: "acl_default_policy",
      shown: "ACLDefaultPolicy",
      compared: "access",
      strictValue: "deny",
      comparedWith: "acl.enabled",
    },
  ),
  downPolicy: stringSetting(
    "acl.down_policy",
    "How tokens are resolved while no server is reachable: allow, deny, extend-cache or async-cache.",
    {
      default: "extend-cache",
      legacyKey: "acl_down_policy",
      shown: "ACLDownPolicy",
      compared: "policy",
      comparedWith: "acl.enabled",
    },
  ),
  enableKeyListPolicy: boolSetting(
    "acl.enable_key_list_policy",
    "Requires the `list` permission, instead of only `read`, to list keys.",
    {
      legacyKey: "acl_enable_key_list_policy",
      shown: "ACLEnableKeyListPolicy",
      compared: "access",
      comparedWith: "acl.enabled",
    },
  ),
  journalValues: boolSetting(
    "journal.keep_values",
    "Lets clients read recently overwritten and deleted values, such as in the journal or by resuming a change stream.",
    {
      default: true,
      own: true,
      compared: "access",
      strictValue: false,
    },
  ),
  enableHostPolicy: boolSetting(
    "acl.enable_host_policy",
    "Requires a `host` rule to run programs on agent hosts. When disabled, a token without a `host` rule may run them.",
    { own: true, compared: "access", comparedWith: "acl.enabled" },
  ),
  tokenTtlMs: durationSetting(
    "acl.token_ttl",
    "How long a token is cached before it is fetched from the servers again.",
    {
      default: "30s",
      legacyKey: "acl_ttl",
      shown: "ACLTokenTTL",
    },
  ),
  persistTokens: boolSetting(
    "acl.enable_token_persistence",
    "Persists tokens that were set through the HTTP API across agent restarts.",
    {
      default: true,
      shown: "ACLEnableTokenPersistence",
    },
  ),
  replicatesTokens: boolSetting(
    "acl.enable_token_replication",
    "Makes servers replicate policies, roles and global tokens from `primary_datacenter`.",
    {
      shown: "ACLTokenReplication",
      compared: "policy",
      comparedWith: "acl.enabled",
    },
  ),
};

export const ACL_TOKEN_SETTINGS = {
  master: stringSetting(
    "acl.tokens.master",
    "Token with all permissions, created by the first leader.",
    {
      legacyKey: "acl_master_token",
      shown: "ACLMasterToken",
      secret: true,
    },
  ),
  agent: stringSetting(
    "acl.tokens.agent",
    "Token that the agent uses for its own requests to the servers.",
    {
      legacyKey: "acl_agent_token",
      shown: "ACLAgentToken",
      reloads: true,
      secret: true,
    },
  ),
  agentMaster: stringSetting(
    "acl.tokens.agent_master",
    "Token that can manage this agent, even while no server is reachable.",
    {
      legacyKey: "acl_agent_master_token",
      shown: "ACLAgentMasterToken",
      reloads: true,
      secret: true,
    },
  ),
  default: stringSetting("acl.tokens.default", "Token used for requests that do not provide one.", {
    legacyKey: "acl_token",
    shown: "ACLToken",
    reloads: true,
    secret: true,
  }),
  dns: stringSetting("acl.tokens.dns", "Token for DNS queries. Defaults to `acl.tokens.default`.", {
    later: true,
    reloads: true,
  }),
  configFileRegistration: stringSetting(
    "acl.tokens.config_file_service_registration",
    "Token that registers the services and checks of configuration files that have none. Defaults to `acl.tokens.default`.",
    { later: true, reloads: true },
  ),
  externalChecks: stringSetting(
    "acl.tokens.external_checks",
    "Token that reads and writes the checks of external services. Defaults to the agent token.",
    { own: true, secret: true, reloads: true },
  ),
  replication: stringSetting(
    "acl.tokens.replication",
    "Token that servers present to the primary datacenter for `acl.enable_token_replication`. Requires `acl:write`.",
    {
      legacyKey: "acl_replication_token",
      shown: "ACLReplicationToken",
      reloads: true,
      secret: true,
    },
  ),
};

/**
 * The legacy `acl_datacenter` setting. It both enables ACLs and names the primary datacenter, so it
 * cannot be declared as an alias of a single setting.
 */
export const ACL_DATACENTER_SETTING = stringSetting(
  "acl_datacenter",
  "Legacy setting that enables ACLs and names the primary datacenter.",
);
