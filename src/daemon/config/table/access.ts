import { bool, duration, text } from "./entry.ts";

export const ACCESS = {
  enabled: bool("acl.enabled", "Turns access control on."),
  defaultPolicy: text("acl.default_policy", "What may be done where no rule of the token says anything: allow or deny.", {
    default: "allow",
    formerly: "acl_default_policy",
    shown: "ACLDefaultPolicy",
  }),
  downPolicy: text("acl.down_policy", "What applies to a token while no server can be asked: allow, deny, extend-cache or async-cache.", {
    default: "extend-cache",
    formerly: "acl_down_policy",
    shown: "ACLDownPolicy",
  }),
  enableKeyListPolicy: bool("acl.enable_key_list_policy", "Listing keys needs the permission `list`, not only `read`.", {
    formerly: "acl_enable_key_list_policy",
    shown: "ACLEnableKeyListPolicy",
  }),
  journalValues: bool("journal.keep_values", "Servers keep recent values of keys in memory for the journal, including overwritten and deleted values.", {
    default: true,
    own: true,
  }),
  enableHostPolicy: bool(
    "acl.enable_host_policy",
    "Programs on the machines of agents need the rule `host`. When this is off, a token without such a rule may run them.",
    { own: true },
  ),
  tokenTtlMs: duration("acl.token_ttl", "How long a token is remembered before the servers are asked again.", {
    default: "30s",
    formerly: "acl_ttl",
    shown: "ACLTokenTTL",
  }),
  persistTokens: bool("acl.enable_token_persistence", "Tokens that the agent was given by HTTP are kept over restarts.", {
    shown: "ACLEnableTokenPersistence",
  }),
  replicatesTokens: bool("acl.enable_token_replication", "Servers copy policies, roles and global tokens from `primary_datacenter`.", {
    shown: "ACLTokenReplication",
  }),
};

export const TOKENS = {
  master: text("acl.tokens.master", "Token with all permissions, created by the first leader.", {
    formerly: "acl_master_token",
    shown: "ACLMasterToken",
    secret: true,
  }),
  agent: text("acl.tokens.agent", "Token for what the agent itself asks of the servers.", {
    formerly: "acl_agent_token",
    shown: "ACLAgentToken",
    secret: true,
  }),
  agentMaster: text("acl.tokens.agent_master", "Token that may manage this agent, also while no server can be asked.", {
    formerly: "acl_agent_master_token",
    shown: "ACLAgentMasterToken",
    secret: true,
  }),
  default: text("acl.tokens.default", "Token for requests that bring none.", { formerly: "acl_token", shown: "ACLToken", secret: true }),
  replication: text("acl.tokens.replication", "Token that servers show to the primary datacenter for `acl.enable_token_replication`. It needs `acl:write`.", {
    formerly: "acl_replication_token",
    shown: "ACLReplicationToken",
    secret: true,
  }),
};

/** Older ways to say it. Those with another name alone stand at the settings above. */
export const ACL_DATACENTER = text("acl_datacenter", "Older way to turn access control on; names the primary datacenter.");
