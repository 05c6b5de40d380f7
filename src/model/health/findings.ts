// What single agents know about the cluster's problems, and pass on to the leader.

import {
  nonNegativeIntSchema,
  oneOf,
  record,
  type Schema,
  stringSchema,
} from "../../lib/util/schema.ts";
import type { AclTokenRow } from "../acl.ts";

/** An agent reports at most this many refused agents, and as many tokens. */
export const MAX_FINDINGS_PER_AGENT = 10;
/** How often a client agent repeats an unchanged list of tokens, which can last for weeks. */
export const TOKEN_REPORT_INTERVAL_MS = 60_000;

/**
 * The gossip tag of an agent whose key is not enforced, although ACLs deny by default. Its value is
 * the number of the last step that the agent has taken to turn the key on: 1 or 2.
 */
export const KEY_STEP_TAG = "key_step";

/** The value in effect of a setting on which all servers must agree. It is never a secret. */
export interface ComparedSetting {
  readonly key: string;
  readonly value: string;
  /** Set if the setting decides who may read. A `strict` value admits fewer callers. */
  readonly access?: "strict" | "lax";
  readonly reloads?: true;
}

export interface ComparedSettings {
  readonly values: readonly ComparedSetting[];
  /** The time since the server started, or since a reload changed one of the values. */
  readonly ageMs: number;
}

/** An agent that gossip has not admitted. */
export interface RefusedAgent {
  readonly cause: "datacenter" | "node-id";
  readonly name: string;
  /** The `ip:port` of its gossip. */
  readonly address: string;
  readonly id: string;
  readonly datacenter: string;
  /** The time since it was last refused. */
  readonly ageMs: number;
}

export const refusedAgentSchema: Schema<RefusedAgent> = record({
  cause: oneOf("datacenter", "node-id"),
  name: stringSchema,
  address: stringSchema,
  id: stringSchema,
  datacenter: stringSchema,
  ageMs: nonNegativeIntSchema,
});

/** The types of `kvorum acl set-agent-token` whose tokens the servers know. */
const AGENT_TOKEN_TYPES = [
  "agent",
  "default",
  "dns",
  "replication",
  "external_checks",
  "config_file_service_registration",
] as const;
export type AgentTokenType = (typeof AGENT_TOKEN_TYPES)[number];

/** A `registration` keeps the token of a service or check. An `application` presents its token. */
export type TokenUse = AgentTokenType | "registration" | "application";

/** A token in use that has expired or soon will. */
export interface DueToken {
  readonly accessorId: string;
  /** In Unix milliseconds. */
  readonly expiresAt: number;
  readonly use: TokenUse;
}

export const dueTokenSchema: Schema<DueToken> = record({
  accessorId: stringSchema,
  expiresAt: nonNegativeIntSchema,
  use: oneOf(...AGENT_TOKEN_TYPES, "registration", "application"),
});

/** A due token, with the agent that holds it or has passed it on. */
export interface DueTokenOnNode extends DueToken {
  readonly node: string;
}

export interface AgentFindings {
  readonly refusedAgents: readonly RefusedAgent[];
  readonly dueTokens: readonly DueToken[];
}

export type TokenLifetime = Pick<AclTokenRow, "createdAt" | "expiresAt" | "authMethod">;

const DAY_MS = 86_400_000;
/** The same as for certificates. */
const TOKEN_WARNING_MS = 14 * DAY_MS;

export function isAgentTokenType(use: TokenUse): use is AgentTokenType {
  return use !== "registration" && use !== "application";
}

/** Reports whether a token lasts a day at most. */
export function isShortLivedToken({
  createdAt,
  expiresAt,
}: Pick<TokenLifetime, "createdAt" | "expiresAt">): boolean {
  // A token's two times come from separate readings of the clock.
  return expiresAt !== undefined && expiresAt - createdAt < DAY_MS + 60_000;
}

/**
 * Returns the Unix time in milliseconds from which a use of a token is a problem, or infinity. The
 * token of a login is meant to expire. So is one that lasts a day at most, whose application
 * normally replaces it in time, although an agent cannot.
 */
export function getTokenDueTime(
  { createdAt, expiresAt, authMethod }: TokenLifetime,
  use: TokenUse,
): number {
  if (expiresAt === undefined || authMethod !== "") return Number.POSITIVE_INFINITY;
  const lifetimeMs = expiresAt - createdAt;
  if (isShortLivedToken({ createdAt, expiresAt }) && !isAgentTokenType(use)) return expiresAt;
  return expiresAt - Math.min(TOKEN_WARNING_MS, lifetimeMs / 4);
}
