// The format of the files in `scenarios/`. In any string, `${name}` is a captured value,
// `${name+1}` adds to it, and `${p}` is a prefix that is unique to the run of the scenario.
import type { IncomingHttpHeaders } from "node:http";
import type { JsonObject } from "../replay/json.ts";

export interface Scenario {
  readonly title: string;
  /** The kind of agent to run on. Defaults to `dev`. */
  readonly on?: keyof typeof PROFILES;
  /** Added to the agent's configuration. Scenarios with the same `on` and `config` share agents. */
  readonly config?: JsonObject;
  /** Requires agents that no other scenario has used. */
  readonly fresh?: boolean;
  /**
   * The API path from which to read the scenario's starting Raft index, for scenarios that cannot
   * write a key to obtain it.
   */
  readonly base?: string;
  /** Requests before and after the steps. Their responses are not compared. */
  readonly setup?: readonly (Step | string)[];
  readonly cleanup?: readonly (Step | string)[];
  /** May be nested. */
  readonly steps: readonly Step[];
}

export interface Step extends RequestFields, ComparisonFields {
  /** Explains the step to the reader. */
  readonly note?: string;
  /** Starts the request under this name, and expects it to be pending after `settle` ms. */
  readonly bg?: string;
  readonly settle?: number;
  /** Waits for the response to the request that `bg` started. */
  readonly await?: string;
  /** Sends the requests concurrently. The responses are compared in any order. */
  readonly parallel?: readonly Step[];
  /** Sends these lines over a TCP connection, and expects `answers` responses. */
  readonly wire?: string | readonly string[];
  readonly answers?: number;
  /** Stops or starts `node`. */
  readonly op?: "kill" | "term" | "start";
  readonly sleep?: number;
  /** Repeats the request until the condition holds, for at most `within` ms. */
  readonly until?: (response: DecodedResponse, variables: Variables) => unknown;
  readonly within?: number;
  /** Saves values by name: `body[0].ID`, `header.x-consul-index`, `text` or `raw`. */
  readonly capture?: Readonly<Record<string, string>>;
}

interface RequestFields {
  /** `METHOD PATH`. */
  readonly do?: string;
  /** Query parameters, which are escaped. */
  readonly q?: JsonObject;
  readonly headers?: Readonly<Record<string, string>>;
  /** Text, JSON, `{ $hex }`, `{ $fill: [text, length] }` or `{ $var }`. */
  readonly body?: unknown;
  readonly chunked?: boolean;
  /** Overrides the profile's token; null sends none. */
  readonly token?: string | null;
  /** In a cluster: `leader` (the default), `f1` or `f2`. */
  readonly node?: string;
  readonly timeout?: number;
}

interface ComparisonFields {
  /**
   * The expected range of the response time in ms. Distinguishes a blocking query that was woken
   * from one that timed out.
   */
  readonly time?: readonly [number, number];
  /** Keeps only the list items that contain the scenario's prefix, or this text. */
  readonly mine?: boolean | string;
  /** JSON fields to keep, to leave out, and to compare by type only. */
  readonly pick?: readonly string[];
  readonly omit?: readonly string[];
  readonly mask?: readonly string[];
  /** Sorts the top-level list (true), every list (`deep`), or the lists in these fields. */
  readonly unordered?: boolean | "deep" | readonly string[];
  /** Accepts any X-Consul-Index, or any X-Consul-LastContact. */
  readonly idx?: "any";
  readonly contact?: "any";
  /** JSON fields that hold Raft indexes, besides CreateIndex and ModifyIndex. */
  readonly idxKeys?: readonly string[];
  /**
   * Compares only keys and types, without descending into the fields listed in `open`. With
   * `count`, also compares the length of those fields.
   */
  readonly shape?: boolean;
  readonly open?: readonly string[];
  readonly count?: boolean;
  /** Also compares the indentation and the final newline of JSON. */
  readonly format?: boolean;
  readonly bodyAs?: "json" | "text" | "gzip" | "ignore";
  /** Compares only whether there is a body. */
  readonly loose?: boolean;
  readonly replace?: readonly (readonly [RegExp, string])[];
  /** Headers to leave out. */
  readonly drop?: readonly string[];
}

export interface DecodedResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly json: unknown;
}

export type Variables = Record<string, unknown>;

export const MANAGEMENT_TOKEN = "5f0d1c2e-9a3b-4c7d-8e1f-00c0ffee0001";
export const AGENT_RECOVERY_TOKEN = "5f0d1c2e-9a3b-4c7d-8e1f-00c0ffee0002";

export interface Profile {
  readonly dev: boolean;
  readonly servers: number;
  readonly config: JsonObject;
  /** Sent with every request that has no token of its own. */
  readonly token?: string;
}

const TOKENS = {
  master: MANAGEMENT_TOKEN,
  agent: MANAGEMENT_TOKEN,
  agent_master: AGENT_RECOVERY_TOKEN,
};

const PROFILES = {
  dev: { dev: true, servers: 1, config: {} },
  server: { dev: false, servers: 1, config: { ui: true } },
  script: { dev: true, servers: 1, config: { enable_script_checks: true } },
  acl: {
    dev: true,
    servers: 1,
    token: MANAGEMENT_TOKEN,
    config: { acl: { enabled: true, default_policy: "deny", tokens: TOKENS } },
  },
  cluster: { dev: false, servers: 3, config: {} },
} satisfies Record<string, Profile>;

export function getProfile(scenario: Scenario): Profile {
  const profile: Profile = PROFILES[scenario.on ?? "dev"];
  return { ...profile, config: { ...profile.config, ...scenario.config } };
}
