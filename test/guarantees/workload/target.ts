import type { SimRandom } from "../../sim/engine/random.ts";

export interface AgentRequest {
  readonly method: "GET" | "PUT" | "DELETE";
  readonly path: string;
  readonly body: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly token: string;
  readonly timeoutMs: number;
}

export interface AgentResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly text: string;
}

export interface TargetAgent {
  readonly name: string;
  /** Returns a number that changes when the agent starts again. */
  getRun(): number;
  /** Never rejects. `unknown` means that the request timed out or its connection broke. */
  send(request: AgentRequest): Promise<AgentResponse | "unsent" | "unknown">;
  /** Returns a name's A records, none for NXDOMAIN, or `undefined` if the query fails. */
  resolve(
    name: string,
  ): Promise<readonly { readonly address: string; readonly ttl: number }[] | undefined>;
}

/** A real or simulated cluster, as its clients see it. */
export interface Target {
  readonly agents: readonly TargetAgent[];
  readonly random: SimRandom;
  /** The store's quota, if the clients should fill it. */
  readonly quotaBytes: number | undefined;
  /** The mean pause between two requests of a busy client. */
  readonly paceMs: number;
  /** Returns an empty string without ACLs. */
  getManagementToken(): string;
  now(): number;
  sleep(ms: number): Promise<void>;
  trace?(line: string): void;
}
