// Defines the format of the files in `scenarios/`. In any string, `${name}` expands to a captured
// value, `${name+1}` to that value plus one, and `${p}` to a prefix that is unique to this run.
import type { IncomingHttpHeaders } from "node:http";
import type { JsonObject } from "../replay/json.ts";

export interface Scenario {
  readonly title: string;
  /** The kind of agent to run on. Defaults to `dev`. */
  readonly on?: keyof typeof PROFILES;
  /**
   * Extra settings for the agent's configuration. Scenarios with the same `on` and `config` share
   * agents.
   */
  readonly config?: JsonObject;
  /** If true, the scenario needs agents that no other scenario has used. */
  readonly fresh?: boolean;
  /**
   * The API path that provides the Raft index at the start of the scenario. Set it if the scenario
   * cannot get that index by writing a key.
   */
  readonly base?: string;
  /** Requests before and after the steps. Their responses are not compared. */
  readonly setup?: readonly (Step | string)[];
  readonly cleanup?: readonly (Step | string)[];
  /** The scenario's steps. Lists of steps may be nested. */
  readonly steps: readonly Step[];
}

export interface Step extends RequestFields, ComparisonFields {
  /** Explains the step to the reader. */
  readonly note?: string;
  /**
   * Starts the request in the background under this name. The request must still be pending after
   * `settle` ms.
   */
  readonly bg?: string;
  readonly settle?: number;
  /** Waits for the response to the request that `bg` started. */
  readonly await?: string;
  /** Sends the requests concurrently. The responses are compared in any order. */
  readonly parallel?: readonly Step[];
  /** Sends these lines over a raw TCP connection. `answers` is the expected number of responses. */
  readonly wire?: string | readonly string[];
  readonly answers?: number;
  /** Kills, terminates or starts the agent that the `node` field names. */
  readonly op?: "kill" | "term" | "start";
  readonly sleep?: number;
  /** Repeats the request until the condition holds, for at most `within` ms. */
  readonly until?: (response: DecodedResponse, variables: Variables) => unknown;
  readonly within?: number;
  /**
   * Maps variable names to the parts of the response to save, such as `body[0].ID`,
   * `header.x-consul-index`, `text` or `raw`.
   */
  readonly capture?: Readonly<Record<string, string>>;
}

interface RequestFields {
  /** The request to send, in the form `METHOD PATH`. */
  readonly do?: string;
  /** Query parameters. The runner URL-encodes them. */
  readonly q?: JsonObject;
  readonly headers?: Readonly<Record<string, string>>;
  /** The request body: text, JSON, `{ $hex }`, `{ $fill: [text, length] }` or `{ $var }`. */
  readonly body?: unknown;
  readonly chunked?: boolean;
  /** Overrides the profile's token; null sends none. */
  readonly token?: string | null;
  /** The cluster member that receives the request: `leader` (the default), `f1` or `f2`. */
  readonly node?: string;
  readonly timeout?: number;
}

interface ComparisonFields {
  /**
   * The expected range of the response time in ms. Distinguishes a blocking query that was woken
   * from one that timed out.
   */
  readonly time?: readonly [number, number];
  /**
   * Filters a list response. If true, keeps only the items that contain the scenario's prefix. If a
   * string, keeps only the items that contain that string.
   */
  readonly mine?: boolean | string;
  /**
   * These lists name the JSON fields to keep, the fields to omit, and the fields to compare only by
   * type.
   */
  readonly pick?: readonly string[];
  readonly omit?: readonly string[];
  readonly mask?: readonly string[];
  /** Sorts the top-level list (true), every list (`deep`), or the lists in these fields. */
  readonly unordered?: boolean | "deep" | readonly string[];
  /**
   * These flags accept any value in the X-Consul-Index and X-Consul-LastContact headers,
   * respectively.
   */
  readonly idx?: "any";
  readonly contact?: "any";
  /** JSON fields that hold Raft indexes, besides CreateIndex and ModifyIndex. */
  readonly idxKeys?: readonly string[];
  /**
   * If true, only the keys and value types of the response are compared. The contents of the fields
   * listed in `open` are ignored. If `count` is set, the lengths of those fields are still
   * compared.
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
  /** The default token for requests that do not specify one. */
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
