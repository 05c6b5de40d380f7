import { dirname, join } from "node:path";
import { DiskSpaceGuard, type FileSystem } from "../../../lib/platform/index.ts";
import { raceWithAbortSignal } from "../../../lib/util/async/abort.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { MAX_DIRECTORY_OPERATIONS } from "../limits.ts";
import { type Operation, runWithDeadline } from "./deadline.ts";
import type { Destination, DestinationOptions, ObjectContent } from "./interfaces.ts";

export const PARTIAL_SUFFIX = ".partial";
const READ_BYTES = 256 * 1024;

type RunningOperations = Set<Promise<unknown>>;

/** The operations by directory. A hung one outlives a server that restarts within its process. */
const runningOperations = new WeakMap<FileSystem, Map<string, RunningOperations>>();

/** Stores each object as a file, which gets its name after it has been synced and closed. */
export class DirectoryDestination implements Destination {
  readonly location: string;
  readonly minPollIntervalMs = 0;
  readonly canBeUnmounted = true;
  readonly #options: DestinationOptions;
  readonly #files: FileSystem;
  readonly #running: RunningOperations;

  constructor(directory: string, options: DestinationOptions) {
    this.location = directory;
    this.#options = options;
    this.#files = options.platform.files;
    const byDirectory = runningOperations.get(this.#files) ?? new Map<string, RunningOperations>();
    this.#running = byDirectory.get(directory) ?? new Set();
    runningOperations.set(this.#files, byDirectory.set(directory, this.#running));
  }

  put(name: string, content: ObjectContent): Promise<void> {
    const files = this.#files;
    const path = join(this.location, name);
    const partial = path + PARTIAL_SUFFIX;
    return this.#run(async (operation) => {
      // Do not change the permissions of an existing directory, because other programs may use it.
      if ((await files.size(dirname(path))) === undefined)
        await files.makeDirectory(dirname(path), { private: true });
      try {
        await this.#write(partial, content, operation);
        await files.rename(partial, path);
      } catch (error) {
        await files.remove(partial);
        throw error;
      }
    });
  }

  async *get(name: string): AsyncGenerator<Uint8Array> {
    const path = join(this.location, name);
    const sizeBytes = await this.#run(() => this.#requireSize(path));
    for (let offset = 0; offset < sizeBytes; offset += READ_BYTES) {
      const length = Math.min(READ_BYTES, sizeBytes - offset);
      yield await this.#run(() => this.#files.readAt(path, offset, length));
    }
  }

  list(): Promise<readonly string[]> {
    return this.#run(async () => {
      await this.#requireSize(this.location);
      return this.#files.list(this.location);
    });
  }

  delete(name: string): Promise<void> {
    return this.#run(() => this.#files.remove(join(this.location, name)));
  }

  async #requireSize(path: string): Promise<number> {
    const sizeBytes = await this.#files.size(path);
    if (sizeBytes === undefined) throw new KvorumError("not-found", `"${path}" does not exist`);
    return sizeBytes;
  }

  async #write(path: string, content: ObjectContent, operation: Operation): Promise<void> {
    const { getKeptBytes = () => 0 } = this.#options;
    const guard = new DiskSpaceGuard({
      files: this.#files,
      directory: this.location,
      getKeptBytes,
    });
    const file = guard.wrap(await this.#files.create(path));
    try {
      let sizeBytes = 0;
      for await (const chunk of content) {
        operation.extend(chunk.length);
        await file.write(chunk);
        sizeBytes += chunk.length;
      }
      // A network file system may send the whole file only now.
      operation.extend(sizeBytes);
      await file.sync();
    } finally {
      await file.close();
    }
  }

  #run<T>(work: (operation: Operation) => Promise<T>): Promise<T> {
    return runWithDeadline(this.#options, this.location, async (operation) => {
      while (this.#running.size >= MAX_DIRECTORY_OPERATIONS)
        await raceWithAbortSignal(Promise.race(this.#running), operation.signal);
      const result = work(operation);
      const settled: Promise<unknown> = Promise.allSettled([result]).then(() =>
        this.#running.delete(settled),
      );
      this.#running.add(settled);
      return result;
    });
  }
}
