import { ByteCollector } from "../../lib/util/byte-collector.ts";
import { asTerm } from "../../lib/util/ids.ts";
import type {
  RaftStorage,
  SnapshotMeta,
  SnapshotSink,
  SnapshotSource,
  SnapshotStore,
} from "../raft/index.ts";
import { SNAPSHOT_BLOCK_BYTES } from "./limits.ts";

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

/** Holds a snapshot in blocks of equal size, so that no step copies the whole of it. */
class MemorySnapshotStore implements SnapshotStore {
  #newest: SnapshotSource | undefined;

  async create(meta: SnapshotMeta): Promise<SnapshotSink> {
    const blocks: Uint8Array[] = [];
    const collector = new ByteCollector();
    return {
      write: async (chunk) => {
        for (let at = 0; at < chunk.length; ) {
          const part = chunk.subarray(at, at + SNAPSHOT_BLOCK_BYTES - collector.size);
          collector.add(Buffer.from(part));
          at += part.length;
          if (collector.size === SNAPSHOT_BLOCK_BYTES) blocks.push(collector.take());
        }
      },
      commit: async () => {
        const sizeBytes = blocks.length * SNAPSHOT_BLOCK_BYTES + collector.size;
        if (collector.size > 0) blocks.push(collector.take());
        this.#newest = {
          meta,
          sizeBytes,
          readAt: async (offset, length) => readBlocks(blocks, offset, length),
          close: async () => {},
        };
      },
      abort: async () => {},
    };
  }

  async latest(): Promise<SnapshotSource | undefined> {
    return this.#newest;
  }
}

function readBlocks(blocks: readonly Uint8Array[], offset: number, length: number): Buffer {
  const first = Math.floor(offset / SNAPSHOT_BLOCK_BYTES);
  const end = Math.ceil((offset + length) / SNAPSHOT_BLOCK_BYTES);
  const start = offset - first * SNAPSHOT_BLOCK_BYTES;
  return Buffer.concat(blocks.slice(first, end)).subarray(start, start + length);
}
