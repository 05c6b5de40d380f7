import type { TaskReasonBy, TaskState } from "./rows.ts";

/** Why tasks are where they are, or where a port of a service leads: what `GET /swarm/why` answers. */
export interface Explanation {
  readonly kind: "service" | "task" | "node" | "port";
  /** Of a port, that of its service. */
  readonly id: string;
  readonly name: string;
  /** How it stands as a whole. */
  readonly summary: string;
  readonly tasks: readonly ExplainedTask[];
  /** How many tasks more there are. */
  readonly omitted: number;
  /** For a service: set while its update is paused after its canaries. */
  readonly awaitsPromotion?: boolean;
}

export interface ExplainedTask {
  readonly id: string;
  /** Such as `web.1`. */
  readonly name: string;
  /** Host name; empty: it has no node. */
  readonly node: string;
  readonly state: TaskState;
  readonly desiredState: TaskState;
  /** What became of it, and why. */
  readonly text: string;
  /** As Docker shows it in the column ERROR. */
  readonly error: string;
  /** Who or what decided that, when, and on which index of the store; missing where it was not noted. */
  readonly by?: TaskReasonBy;
  readonly at?: number;
  readonly index?: number;
  /** Of a task without a node: how many nodes each filter leaves out, and what would make it fit. */
  readonly excluded: Readonly<Record<string, number>>;
  readonly remedies: readonly string[];
}

/** What rebalancing moves: the answer of `/swarm/rebalance`. */
export interface RebalancePlan {
  readonly moves: readonly { readonly service: string; readonly task: string; readonly from: string; readonly to: string }[];
  /** Services whose tasks stay, and why. */
  readonly fixed: readonly { readonly service: string; readonly because: string }[];
}

/** The response of `POST /services/{id}/release`. */
export interface VolumeRelease {
  /** `from` and `to` are host names. `to` is empty if the scheduler chooses the node. */
  readonly released: readonly { readonly slot: string; readonly from: string; readonly to: string }[];
}
