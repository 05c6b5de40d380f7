// What the benchmark and its simulated agents must agree on.

/** The large service that every agent watches. */
export const WATCHED_SERVICE = "web";
export const SERVICES_PER_AGENT = 10;
/** This many agents have the same small services. */
const AGENTS_PER_GROUP = 10;

/** The fields of a watched row that the benchmark compares with a full read. */
export interface RowSummary {
  readonly node: string;
  readonly id: string;
  readonly port: number;
  readonly modifyIndex: number;
  readonly status: string;
}

export function getAgentName(agent: number): string {
  return `agent-${agent}`;
}

export function getAgentToken(agent: number): string {
  return `20000000-0000-4000-8000-${String(agent).padStart(12, "0")}`;
}

export function getSmallServiceName(agent: number, service: number): string {
  return `app-${Math.floor(agent / AGENTS_PER_GROUP)}-${service}`;
}
