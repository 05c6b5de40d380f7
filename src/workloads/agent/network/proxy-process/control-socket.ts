import { once } from "node:events";
import { chmodSync, existsSync, mkdirSync, renameSync, rmSync, statSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { dirname, join } from "node:path";
import { MAX_SOCKET_PATH_BYTES } from "./limits.ts";

/** The Unix socket through which a restarted agent finds the proxy. */
export class ControlSocket {
  readonly #path: string;
  readonly #inode: bigint | undefined;

  private constructor(path: string) {
    this.#path = path;
    this.#inode = readInode(path);
  }

  /** Listens on `path`, which only this user can reach. Atomically replaces an existing socket. */
  static async open(path: string, onConnection: (socket: Socket) => void): Promise<ControlSocket> {
    if (Buffer.byteLength(path) > MAX_SOCKET_PATH_BYTES)
      throw new Error(`${path} is longer than ${MAX_SOCKET_PATH_BYTES} bytes; shorten data_dir`);
    const directory = dirname(path);
    // The DNS proxy may create the directory at the same time. A deleted parent stays deleted.
    mkdirSync(directory, { mode: 0o700, recursive: existsSync(dirname(directory)) });
    chmodSync(directory, 0o700);
    const temporary = join(directory, `${process.pid}.new`);
    rmSync(temporary, { force: true });
    await once(createServer(onConnection).listen(temporary), "listening");
    chmodSync(temporary, 0o600);
    renameSync(temporary, path);
    return new ControlSocket(path);
  }

  /** Whether the path still leads to this process. */
  get isCurrent(): boolean {
    return readInode(this.#path) === this.#inode;
  }

  /** Deletes the socket's file, unless another process has replaced it. */
  remove(): void {
    if (this.isCurrent) rmSync(this.#path, { force: true });
  }
}

function readInode(path: string): bigint | undefined {
  try {
    return statSync(path, { bigint: true }).ino;
  } catch {
    return undefined; // The file or its directory is gone.
  }
}
