import { crashOnBug } from "../../../lib/util/assert.ts";

export interface DeliveryArchive {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The approximate size, for progress reports. */
  readonly totalBytes: number;
}

/** Holds this node's deliveries of one kind. */
export interface DeliveryStore {
  /** Returns how messages refer to a delivery, or `undefined` if the name is of another kind. */
  describe(name: string): string | undefined;
  list(): Promise<readonly string[]>;
  has(name: string): Promise<boolean>;
  read(name: string, signal: AbortSignal): Promise<DeliveryArchive>;
  /** Stores what another node has read. Rejects, and stores nothing, unless it matches the name. */
  write(name: string, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void>;
  remove(name: string): Promise<void>;
}

/** Lists the deliveries of all stores that respond. A node whose engine is down still has files. */
export async function listStoredDeliveries(stores: readonly DeliveryStore[]): Promise<string[]> {
  const lists = await Promise.all(stores.map((store) => store.list().catch(crashOnBug)));
  return lists.flatMap((list) => list ?? []);
}
