import type { LocalHealthAwareness } from "./awareness.ts";
import type { BroadcastQueue } from "./broadcasts.ts";
import type { MemberRow, MemberTable } from "./members.ts";
import type { GossipEffect, GossipOptions } from "./types.ts";

/** State shared by the components of a `GossipCore`. */
export interface GossipCoreState {
  readonly options: GossipOptions;
  readonly members: MemberTable;
  readonly self: MemberRow;
  readonly queue: BroadcastQueue;
  readonly awareness: LocalHealthAwareness;
  nowMs: number;
  leaving: boolean;
  /** Count of duplicate, superseded or replayed membership messages. */
  staleMessages: number;
  effects: GossipEffect[];
}
