import type { RaftNode } from "../cluster/raft/index.ts";
import { type CommandResults, encodeCommand } from "./state/index.ts";

/**
 * Frees the KV tombstones whose index is at most `upTo`, in batches between which other writes run.
 * Rejects if this server stops being the leader.
 */
export async function freeTombstones(raft: Pick<RaftNode, "propose">, upTo: number): Promise<void> {
  for (let from: string | undefined = ""; from !== undefined; ) {
    const entry = encodeCommand({ type: "kv.compact", body: { upTo, from } });
    const outcome = (await raft.propose(entry)) as CommandResults["kv.compact"];
    from = outcome.kind === "done" ? outcome.value : undefined;
  }
}
