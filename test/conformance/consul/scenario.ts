// Defines the format of the test scenarios in `scenarios/`. Strings may contain placeholders.
// `${name}` expands to a value saved from an earlier response, and `${name+1}` to that value plus
// one. `${p}` expands to a name prefix that is unique to the run.
import type { IncomingHttpHeaders } from "node:http";
import type { JsonObject } from "../replay/json.ts";

export interface Scenario {
  readonly title: string;
  /** The name of the agent configuration profile to use. Defaults to `dev`. */
  readonly on?: keyof typeof PROFILES;
  /**
   * Additional agent settings. Scenarios with the same profile and settings run on the same agents.
   */
  readonly config?: JsonObject;
  /** If true, the scenario needs agents that no other scenario has used. */
  readonly fresh?: boolean;
  /**
   * The API path from which to read the Raft index before the scenario starts. By default, the
   * runner gets the index by writing a temporary key.
   */
  readonly base?: string;
  /**
   * Setup and cleanup requests, which run before and after the steps. Their responses are not
   * checked.
   */
  readonly setup?: readonly (Step | string)[];
  readonly cleanup?: readonly (Step | string)[];
  /** The scenario's steps. Lists of steps may be nested. */
  readonly steps: readonly Step[];
}

export interface Step extends RequestFields, ComparisonFields {
  /** A comment that documents the step. The runner ignores it. */
  readonly note?: string;
  /**
   * If set, the request runs in the background, and a later step can await it by this name. The
   * request must still be pending after `settle` ms.
   */
  readonly bg?: string;
  readonly settle?: number;
  /** The name of the background request whose response this step waits for. */
  readonly await?: string;
  /** Requests to send concurrently. The order of their responses is ignored. */
  readonly parallel?: readonly Step[];
  /**
   * The lines of a raw HTTP request to send over TCP. `answers` is the expected number of
   * responses.
   */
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
  /**
   * The request body, as text or JSON. There are three special forms: `{ $hex }` sends hex-encoded
   * bytes, `{ $fill: [text, length] }` repeats a text, and `{ $var }` sends a saved value.
   */
  readonly body?: unknown;
  readonly chunked?: boolean;
  /** The ACL token to send instead of the default token. If `null`, no token is sent. */
  readonly token?: string | null;
  /**
   * The server that receives the request: `leader` (the default), or one of the followers `f1` and
   * `f2`.
   */
  readonly node?: string;
  readonly timeout?: number;
}

interface ComparisonFields {
  /**
   * The minimum and maximum response time in ms. It shows whether a blocking query returned because
   * of a change or a timeout.
   */
  readonly time?: readonly [number, number];
  /**
   * If set, the comparison ignores list items that lack the scenario's unique name prefix. If the
   * value is a string, items that contain that string are also compared.
   */
  readonly mine?: boolean | string;
  /**
   * `pick` lists the only JSON fields to compare, and `omit` lists the fields to ignore. Fields in
   * `mask` are compared only by type.
   */
  readonly pick?: readonly string[];
  readonly omit?: readonly string[];
  readonly mask?: readonly string[];
  /**
   * Selects the lists whose order is ignored. `true` selects the top-level list, `"deep"` selects
   * all lists, and an array selects lists by field name.
   */
  readonly unordered?: boolean | "deep" | readonly string[];
  /**
   * `idx` accepts any nonzero value in the X-Consul-Index header. `contact` accepts any number in
   * the X-Consul-LastContact header.
   */
  readonly idx?: "any";
  readonly contact?: "any";
  /** JSON fields that hold Raft indexes, besides CreateIndex and ModifyIndex. */
  readonly idxKeys?: readonly string[];
  /**
   * If true, only the response's keys and value types are compared. `open` lists fields whose
   * contents are ignored, except that their lengths are compared if `count` is set.
   */
  readonly shape?: boolean;
  readonly open?: readonly string[];
  readonly count?: boolean;
  /** If true, the JSON indentation and trailing newline are also compared. */
  readonly format?: boolean;
  readonly bodyAs?: "json" | "text" | "gzip" | "ignore";
  /** If true, the body's content is ignored, and only its presence is compared. */
  readonly loose?: boolean;
  readonly replace?: readonly (readonly [RegExp, string])[];
  /** Response headers to exclude from the comparison. */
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
