import type { DiskSpace, Platform } from "../../../lib/platform/index.ts";

export type ObjectContent = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Stores whole objects. An operation that makes no progress rejects with code `timeout`. */
export interface Destination {
  /** The path or URL. */
  readonly location: string;
  /** The minimum time between routine checks, for a destination that charges for requests. */
  readonly minPollIntervalMs: number;
  /** Whether an empty directory can take its place. */
  readonly canBeUnmounted: boolean;
  /** Stores an object durably and atomically. Stores nothing if `content` throws. */
  put(name: string, content: ObjectContent): Promise<void>;
  /** Streams an object. Throws an error with code `not-found` if it does not exist. */
  get(name: string): AsyncIterable<Uint8Array>;
  /**
   * Returns the sorted names of the top-level objects and subdirectories. Rejects with code
   * `not-found` if the directory or bucket does not exist.
   */
  list(): Promise<readonly string[]>;
  /** Deletes an object. A missing object is not an error. */
  delete(name: string): Promise<void>;
}

export interface DestinationOptions {
  readonly platform: Pick<Platform, "clock" | "files">;
  /** The `AWS_*` variables for S3. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Cancels all current and later operations. */
  readonly signal?: AbortSignal;
  /** Returns the bytes that a directory must leave free on its disk. Defaults to none. */
  readonly getKeptBytes?: (space: DiskSpace) => number;
}
