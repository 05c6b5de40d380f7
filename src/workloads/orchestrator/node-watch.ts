import { diffTrees } from "../../lib/util/collections/cow-diff.ts";
import type { FrozenTree } from "../../lib/util/collections/cow-tree.ts";
import type { NodeRow } from "../../model/workload/index.ts";
import type { Member, OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { MEMBER_RESCAN_MIN_INTERVAL_MS } from "./limits.ts";

/**
 * The interval between member rescans is at least this factor times the duration of the last
 * rescan, which limits CPU use in large pools. It is capped at `MEMBER_RESCAN_MAX_INTERVAL_MS`,
 * since a rescan may be slow only because the machine was busy.
 */
const MEMBER_RESCAN_THROTTLE_FACTOR = 20;
const MEMBER_RESCAN_MAX_INTERVAL_MS = 500;

/**
 * Tracks the nodes that need replanning because their stored row or gossip state changed. The
 * gossip member list is read at most once per `MEMBER_RESCAN_MIN_INTERVAL_MS`, and less often in
 * large clusters.
 */
export class NodeChangeTracker implements Disposable {
  readonly #context: OrchestratorContext;
  readonly #changed: () => void;
  readonly #subscription: Disposable;
  #timer: Disposable | undefined;
  #members: ReadonlyMap<string, Member> = new Map();
  #membersChanged = true;
  /** The earliest time at which members may be listed again. */
  #nextListAt = Number.NEGATIVE_INFINITY;
  #lastNodes: FrozenTree<NodeRow> | undefined;

  /** `changed` is called when an agent joins, changes or leaves. */
  constructor(context: OrchestratorContext, changed: () => void) {
    this.#context = context;
    this.#changed = changed;
    this.#subscription = context.onMembersChanged(() => {
      this.#membersChanged = true;
      if (this.#pauseMs <= 0) changed();
      else this.#schedulePoll();
    });
  }

  /** Members by agent ID, as of the last poll. */
  get members(): ReadonlyMap<string, Member> {
    return this.#members;
  }

  /** Returns the nodes that may have changed since the last poll. */
  poll({ nodes }: WorkloadStateView): readonly NodeRow[] {
    const before = this.#lastNodes;
    this.#lastNodes = nodes;
    if (before !== undefined && !(this.#membersChanged && this.#pauseMs <= 0)) {
      // The timer may fire slightly early. Re-arm it, or the change would never be handled.
      if (this.#membersChanged) this.#schedulePoll();
      // Skip nodes whose agent has just joined and is not in the cached member list yet.
      const isListed = (node: NodeRow): boolean =>
        !this.#membersChanged || this.#members.has(node.agentId);
      return [...diffTrees(before, nodes)].flatMap(({ after }) =>
        after !== undefined && isListed(after) ? [after] : [],
      );
    }
    this.#membersChanged = false;
    const { clock } = this.#context.platform;
    const began = clock.now();
    const known = this.#members;
    this.#members = indexById(this.#context.members());
    this.#nextListAt =
      began +
      Math.min(
        MEMBER_RESCAN_MAX_INTERVAL_MS,
        Math.max(
          MEMBER_RESCAN_MIN_INTERVAL_MS,
          MEMBER_RESCAN_THROTTLE_FACTOR * (clock.now() - began),
        ),
      );
    const rows = [...nodes.entries()].map(([, node]) => node);
    if (before === undefined) return rows;
    const changed = new Set([...diffTrees(before, nodes)].map(({ key }) => key));
    return rows.filter(
      ({ id, agentId }) => changed.has(id) || known.get(agentId) !== this.#members.get(agentId),
    );
  }

  /** Makes the next poll return all nodes. Called after a plan failed to be written. */
  reset(): void {
    this.#lastNodes = undefined;
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#subscription[Symbol.dispose]();
  }

  #schedulePoll(): void {
    this.#timer ??= this.#context.platform.clock.after(Math.max(1, this.#pauseMs), () => {
      this.#timer = undefined;
      this.#changed();
    });
  }

  get #pauseMs(): number {
    return this.#nextListAt - this.#context.platform.clock.now();
  }
}

/** Indexes members by ID, preferring the live entry of an agent that was renamed. */
function indexById(members: readonly Member[]): ReadonlyMap<string, Member> {
  const found = new Map<string, Member>();
  for (const member of members)
    if (member.status === "alive" || found.get(member.id)?.status !== "alive")
      found.set(member.id, member);
  return found;
}
