import {
  CLUSTER_ID_TAG,
  type GossipService,
  type GossipUserEvent,
  NEW_LEADER_EVENT,
} from "../../cluster/gossip/index.ts";
import type { RaftNode } from "../../cluster/raft/index.ts";
import type { StateEventPublisher } from "../../server/index.ts";
import { type StateStore, WatchSet } from "../../server/state/index.ts";

/** Asks the agent that the payload names for a full sync. An empty payload asks every agent. */
const SYNC_EVENT = "kvorum:sync";
/** The most agents that get an event each. A single event then addresses the whole pool. */
const MAX_SYNC_EVENTS = 16;
/** The longest name that leaves room for the rest of an event of 512 bytes. */
const MAX_SYNC_NAME_BYTES = 256;

/** Asks agents to run a full sync, because the leader has deleted their catalog entries. */
export function broadcastSyncRequest(lan: GossipService, names: readonly string[]): void {
  if (lan.stopped) return;
  const payloads = names.map((name) => Buffer.from(name));
  const asksAll =
    names.length > MAX_SYNC_EVENTS || payloads.some(({ length }) => length > MAX_SYNC_NAME_BYTES);
  for (const payload of asksAll ? [Buffer.alloc(0)] : payloads) lan.fireEvent(SYNC_EVENT, payload);
}

/** Returns the agent that an event asks for a full sync, `""` for all, or `undefined` for none. */
export function getSyncAddressee({ name, payload }: GossipUserEvent): string | undefined {
  return name === SYNC_EVENT ? Buffer.from(payload).toString() : undefined;
}

/**
 * Advertises this server's cluster ID in its gossip tags, so that the pools of different clusters
 * do not merge.
 */
export function advertiseClusterId(lan: GossipService, state: StateStore): Disposable {
  let subscription: Disposable;
  const update = (): void => {
    const watch = new WatchSet();
    const id = state.workloads.cluster(watch).value?.id;
    subscription = watch.wait(update);
    const { tags } = lan.localMember();
    if (id !== undefined && tags.get(CLUSTER_ID_TAG) !== id && !lan.stopped)
      lan.setTags(new Map([...tags, [CLUSTER_ID_TAG, id]]));
  };
  update();
  return { [Symbol.dispose]: () => subscription[Symbol.dispose]() };
}

/** Broadcasts a new-leader event when this server becomes the leader. */
export function announceLeader(lan: GossipService, raft: RaftNode): Disposable {
  let announcedTerm = -1;
  return raft.onLeadership(({ role, term }) => {
    if (role !== "leader" || announcedTerm === term || lan.stopped) return;
    announcedTerm = term;
    lan.fireEvent(NEW_LEADER_EVENT, Buffer.from(lan.name));
  });
}

/**
 * Broadcasts a new-leader event after a snapshot restore. The event makes agents run a full sync,
 * which is needed because the restored catalog is out of date.
 */
export function announceSnapshotRestore(
  lan: GossipService,
  raft: RaftNode,
  hub: StateEventPublisher,
): Disposable {
  return hub.onReplaced(() => {
    if (raft.status().role === "leader" && !lan.stopped)
      lan.fireEvent(NEW_LEADER_EVENT, Buffer.from(lan.name));
  });
}
