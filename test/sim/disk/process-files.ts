import { LocalFileSystem } from "../../../src/lib/platform/fs/files.ts";
import type { FileSystem } from "../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import type { SimProcess } from "../engine/process.ts";

/** Keeps locks in memory, because the real ones need `/proc` and Unix sockets. */
class SingleProcessFileSystem extends LocalFileSystem {
  readonly #locked = new Set<string>();

  override async lock(path: string): Promise<AsyncDisposable> {
    if (this.#locked.has(path)) throw new KvorumError("disk", `Cannot lock "${path}" twice`);
    this.#locked.add(path);
    return { [Symbol.asyncDispose]: async () => void this.#locked.delete(path) };
  }
}

/**
 * Returns the product's file system for a process in the sandbox. A global timer can still wake the
 * code of a killed process, whose calls then never settle.
 */
export function createProcessFiles(process: SimProcess): FileSystem {
  return new Proxy(new SingleProcessFileSystem(), {
    get(files, name) {
      const member: unknown = Reflect.get(files, name);
      if (typeof member !== "function") return member;
      return (...args: unknown[]) =>
        process.alive ? member.apply(files, args) : new Promise(() => undefined);
    },
  });
}
