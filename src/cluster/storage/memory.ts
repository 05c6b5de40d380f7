import { asTerm } from "../../lib/util/ids.ts";
import type {
  RaftStorage,
  SnapshotMeta,
  SnapshotSink,
  SnapshotSource,
  SnapshotStore,
} from "../raft/index.ts";

/**
 * Opens in-memory storage for `agent -dev`. Log writes are discarded because Raft already holds the
 * log in memory. The newest snapshot is retained so that it can be sent to joining servers.
 */
export function openInMemoryStorage(): RaftStorage {
  return {
    log: {
      load: async () => ({
        hardState: { term: asTerm(0), votedFor: undefined },
        snapshot: undefined,
        entries: [],
      }),
      write: async () => {},
      compact: async () => {},
      [Symbol.asyncDispose]: async () => {},
    },
    snapshots: new MemorySnapshotStore(),
    [Symbol.asyncDispose]: async () => {},
  };
}

class MemorySnapshotStore implements SnapshotStore {
  #newest: { readonly meta: SnapshotMeta; readonly content: Buffer } | undefined;

  async create(meta: SnapshotMeta): Promise<SnapshotSink> {
    const chunks: Uint8Array[] = [];
    return {
      write: async (chunk) => void chunks.push(Uint8Array.from(chunk)),
      commit: async () => {
        this.#newest = { meta, content: Buffer.concat(chunks) };
      },
      abort: async () => {},
    };
  }

  async latest(): Promise<SnapshotSource | undefined> {
    if (this.#newest === undefined) return undefined;
    const { meta, content } = this.#newest;
    return {
      meta,
      sizeBytes: content.length,
      readAt: async (offset, length) => content.subarray(offset, offset + length),
      close: async () => {},
    };
  }
}
