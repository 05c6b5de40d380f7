// The warnings that agents keep logging. They are evidence for a reader, and never a problem.

import { nonNegativeIntSchema, record, type Schema, stringSchema } from "../../lib/util/schema.ts";

/** How often a client agent reports its repeated warnings, while it has any. */
export const WARNING_REPORT_INTERVAL_MS = 10_000;
export const MAX_WARNINGS_PER_AGENT = 5;

export interface AgentWarning {
  /** Equal for the same warning on different agents. */
  readonly key: string;
  readonly text: string;
  readonly count: number;
}

export const agentWarningSchema: Schema<AgentWarning> = record({
  key: stringSchema,
  text: stringSchema,
  count: nonNegativeIntSchema,
});

export interface WarningReport {
  readonly node: string;
  readonly warnings: readonly AgentWarning[];
}

/** A warning in the overview, once for all nodes that share it. */
export interface RepeatedWarning {
  /** The nodes that have logged it most often. */
  readonly Nodes: readonly { readonly Name: string; readonly Count: number }[];
  readonly NodeCount: number;
  /** The latest line of the first node. A member's name follows its address. */
  readonly Text: string;
}
