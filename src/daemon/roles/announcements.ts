import { CLUSTER_TAG, type Gossip, NEW_LEADER_EVENT } from "../../cluster/gossip/index.ts";
import type { RaftNode } from "../../cluster/raft/index.ts";
import type { StateHub } from "../../server/index.ts";
import { type StateStore, WatchSet } from "../../server/state/index.ts";

/** Says which cluster this server is of, so that the pools of two clusters stay apart. */
export function announceCluster(lan: Gossip, state: StateStore): Disposable {
  let armed: Disposable;
  const look = (): void => {
    const watch = new WatchSet();
    const id = state.swarm.cluster(watch).value?.id;
    armed = watch.wait(look);
    const { tags } = lan.localMember();
    if (id !== undefined && tags.get(CLUSTER_TAG) !== id && !lan.stopped) lan.setTags(new Map([...tags, [CLUSTER_TAG, id]]));
  };
  look();
  return { [Symbol.dispose]: () => armed[Symbol.dispose]() };
}

/** Says who leads. */
export function announceLeader(lan: Gossip, raft: RaftNode): Disposable {
  let told = -1;
  return raft.onLeadership(({ role, term }) => {
    if (role !== "leader" || told === term || lan.stopped) return;
    told = term;
    lan.fireEvent(NEW_LEADER_EVENT, Buffer.from(lan.name));
  });
}

/** Agents take a new leader for a reason to compare the whole catalog with what they have: after a restore, it is an older one. */
export function announceRestore(lan: Gossip, raft: RaftNode, hub: StateHub): Disposable {
  return hub.onReplaced(() => {
    if (raft.status().role === "leader" && !lan.stopped) lan.fireEvent(NEW_LEADER_EVENT, Buffer.from(lan.name));
  });
}
