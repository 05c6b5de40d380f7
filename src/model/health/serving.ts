// What an agent tells the servers, through gossip, when it serves its callers badly.

/** The gossip tag with a `ServingFault`, such as `slow:40`. A healthy agent does not have it. */
export const SERVING_FAULT_TAG = "serving";

/** A request that does not block is slow after this time, and so is a write to a server's disk. */
export const SLOW_OPERATION_MS = 1_000;

const FAULT_KINDS = ["descriptors", "disk", "cpu", "errors", "overload", "slow"] as const;

export interface ServingFault {
  readonly kind: (typeof FAULT_KINDS)[number];
  /** The share of recent requests that failed or were slow, for a `RequestFault`. */
  readonly percent?: number;
}

export type RequestFault = Extract<ServingFault["kind"], "errors" | "overload" | "slow">;

export function formatServingFault({ kind, percent }: ServingFault): string {
  return percent === undefined ? kind : `${kind}:${percent}`;
}

/** Parses the tag's value. Returns `undefined` if it is invalid, or of an unknown kind. */
export function parseServingFault(text: string): ServingFault | undefined {
  const [, name, percent] = /^(\w+)(?::(\d{1,3}))?$/.exec(text) ?? [];
  const kind = FAULT_KINDS.find((known) => known === name);
  return kind && { kind, ...(percent !== undefined && { percent: Number(percent) }) };
}
