import { dirname } from "node:path";
import type { Clock, FileSystem, FileWriter } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import type { LamportClocks } from "./core/index.ts";
import {
  SNAPSHOT_BYTES_MAX,
  SNAPSHOT_BYTES_PER_MEMBER,
  SNAPSHOT_COMPACT_THRESHOLD_BYTES,
  SNAPSHOT_FLUSH_INTERVAL_MS,
} from "./limits.ts";
import type { GossipMetrics } from "./metrics.ts";
import type { GossipRateLimitedLog } from "./rate-limited-log.ts";

/**
 * State restored from the snapshot: alive and failed members with their `ip:port`, and the last
 * observed Lamport times.
 */
export interface SerfSnapshotState {
  readonly alive: ReadonlyMap<string, string>;
  /**
   * The members that were marked as failed. A node that restarts after a partition may know no live
   * members, so it needs these addresses to rejoin.
   */
  readonly failed: ReadonlyMap<string, string>;
  readonly clocks: LamportClocks;
}

interface SnapshotFileDeps {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly metrics: GossipMetrics;
  readonly log: GossipRateLimitedLog;
  readonly rejoinAfterLeave: boolean;
  /** Returns the last observed Lamport times. */
  readonly clocks: () => LamportClocks;
}

/**
 * Parses a Serf snapshot, ignoring unknown lines and an incomplete last line. Kvorum records failed
 * members in `# failed:` lines, which Serf ignores as comments.
 */
export function parseSerfSnapshot(text: string, rejoinAfterLeave: boolean): SerfSnapshotState {
  const alive = new Map<string, string>();
  const failed = new Map<string, string>();
  let clocks: LamportClocks = { member: 0n, event: 0n, query: 0n };
  for (const line of text.split("\n")) {
    const [, kind, name = "", address = ""] = /^(alive|# failed): (.+) (\S+:\d+)$/.exec(line) ?? [];
    if (kind !== undefined || line.startsWith("not-alive: ")) {
      const known = kind === undefined ? line.slice("not-alive: ".length) : name;
      for (const map of [alive, failed]) map.delete(known);
      if (kind !== undefined) (kind === "alive" ? alive : failed).set(name, address);
    } else if (line === "leave" && !rejoinAfterLeave) {
      for (const map of [alive, failed]) map.clear();
      clocks = { member: 0n, event: 0n, query: 0n };
    } else clocks = withClock(clocks, line);
  }
  return { alive, failed, clocks };
}

/** Reads a Serf snapshot. A missing or oversized file counts as empty. Rejects with code `disk`. */
export async function readSerfSnapshot(
  files: FileSystem,
  path: string,
  rejoinAfterLeave: boolean,
): Promise<SerfSnapshotState> {
  const size = (await files.size(path)) ?? 0;
  const text = size > SNAPSHOT_BYTES_MAX ? "" : ((await files.read(path))?.toString("utf8") ?? "");
  return parseSerfSnapshot(text, rejoinAfterLeave);
}

function withClock(clocks: LamportClocks, line: string): LamportClocks {
  const [, name, digits = "0"] = /^(clock|event-clock|query-clock): (\d{1,19})$/.exec(line) ?? [];
  const time = BigInt(digits);
  if (name === "clock") return { ...clocks, member: time };
  if (name === "event-clock") return { ...clocks, event: time };
  if (name === "query-clock") return { ...clocks, query: time };
  return clocks;
}

/**
 * The Serf snapshot file. Membership changes are appended to the file, which is compacted when it
 * grows large. Write errors are only logged, because the file is needed only for automatic rejoin.
 */
export class SerfSnapshotFile implements AsyncDisposable {
  readonly #path: string;
  readonly #deps: SnapshotFileDeps;
  readonly #alive = new Map<string, string>();
  readonly #failed = new Map<string, string>();
  #pending: string[] = [];
  #written: LamportClocks = { member: -1n, event: -1n, query: -1n };
  #writer: FileWriter | undefined;
  #bytes = 0;
  #timer: Disposable | undefined;
  #work: Promise<void> = Promise.resolve();
  #closed = false;
  #left = false;

  private constructor(path: string, deps: SnapshotFileDeps) {
    this.#path = path;
    this.#deps = deps;
  }

  /**
   * Opens the file and returns its saved state. Rejects with code `disk` if it exists but cannot be
   * read.
   */
  static async open(
    path: string,
    deps: SnapshotFileDeps,
  ): Promise<{ readonly file: SerfSnapshotFile; readonly remembered: SerfSnapshotState }> {
    await deps.files.makeDirectory(dirname(path));
    const remembered = await readSerfSnapshot(deps.files, path, deps.rejoinAfterLeave);
    const file = new SerfSnapshotFile(path, deps);
    for (const [name, address] of remembered.alive) file.#alive.set(name, address);
    for (const [name, address] of remembered.failed) file.#failed.set(name, address);
    return { file, remembered };
  }

  alive(name: string, address: string): void {
    if (name.includes("\n") || this.#alive.get(name) === address) return;
    this.#failed.delete(name);
    this.#alive.set(name, address);
    this.#append(`alive: ${name} ${address}`);
  }

  failed(name: string, address: string): void {
    if (name.includes("\n") || this.#failed.get(name) === address) return;
    this.remove(name);
    this.#failed.set(name, address);
    this.#append(`# failed: ${name} ${address}`);
  }

  /** Records that a member left or was reaped. */
  remove(name: string): void {
    const known = [this.#alive.delete(name), this.#failed.delete(name)];
    if (known.includes(true)) this.#append(`not-alive: ${name}`);
  }

  /** Records a graceful leave. */
  leave(): void {
    if (!this.#deps.rejoinAfterLeave) for (const map of [this.#alive, this.#failed]) map.clear();
    this.#append("leave");
    this.#left = true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#closed) return this.#work;
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
    this.#flush();
    this.#work = this.#work.then(() => this.#writer?.close());
    await this.#work;
  }

  #append(line: string): void {
    if (this.#closed || this.#left) return;
    this.#pending.push(line);
    this.#timer ??= this.#deps.clock.after(SNAPSHOT_FLUSH_INTERVAL_MS, () => {
      this.#timer = undefined;
      this.#flush();
    });
  }

  #flush(): void {
    const { log } = this.#deps;
    this.#work = this.#work
      .then(() => this.#write())
      .catch((error: unknown) => {
        crashOnBug(error);
        this.#writer = undefined; // the next flush will rewrite the whole file
        log.warn("snapshot", "Failed to write the Serf snapshot", { path: this.#path, error });
      });
  }

  async #write(): Promise<void> {
    const { clock, metrics } = this.#deps;
    const began = clock.now();
    const lines = this.#pending;
    this.#pending = [];
    const maxBytes = Math.max(
      SNAPSHOT_COMPACT_THRESHOLD_BYTES,
      SNAPSHOT_BYTES_PER_MEMBER * (this.#alive.size + this.#failed.size),
    );
    if (this.#writer === undefined || this.#bytes > maxBytes) {
      await this.#compact(lines.includes("leave"));
      metrics.snapshotCompact.observe(clock.now() - began);
      return;
    }
    const text = [...lines, ...this.#clockLines()].map((line) => `${line}\n`).join("");
    if (text === "") return;
    await this.#writer.write(Buffer.from(text));
    this.#bytes += text.length;
    metrics.snapshotAppend.observe(clock.now() - began);
  }

  /**
   * Rewrites the snapshot to a temporary file and renames it into place. Later appends go to the
   * new file.
   */
  async #compact(left: boolean): Promise<void> {
    const { files } = this.#deps;
    await this.#writer?.close();
    this.#writer = undefined;
    this.#written = { member: -1n, event: -1n, query: -1n };
    const listed = (kind: string, map: ReadonlyMap<string, string>): readonly string[] =>
      [...map].map(([name, address]) => `${kind}: ${name} ${address}`);
    const lines = [
      ...listed("alive", this.#alive),
      ...listed("# failed", this.#failed),
      ...this.#clockLines(),
      ...(left ? ["leave"] : []),
    ];
    const content = Buffer.from(lines.map((line) => `${line}\n`).join(""));
    const writer = await files.create(`${this.#path}.compact`);
    await writer.write(content);
    await writer.sync();
    await files.rename(`${this.#path}.compact`, this.#path);
    this.#writer = writer;
    this.#bytes = content.length;
  }

  #clockLines(): readonly string[] {
    const now = this.#deps.clocks();
    const old = this.#written;
    this.#written = now;
    return [
      ...(now.member === old.member ? [] : [`clock: ${now.member}`]),
      ...(now.event === old.event ? [] : [`event-clock: ${now.event}`]),
      ...(now.query === old.query ? [] : [`query-clock: ${now.query}`]),
    ];
  }
}
