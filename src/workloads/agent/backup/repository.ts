import { join } from "node:path";
import { env } from "node:process";
import { parseJsonTime, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { asJsonObject, isJsonArray, type JsonValue } from "../../../lib/util/json.ts";
import type { StoredBackup } from "../../../model/workload/index.ts";
import { LOCK_RENEWAL_WAIT_MS, STALE_LOCK_AGE_MS } from "./limits.ts";
import { type ArchiveProducer, ResticClient, ResticError, type ResticOptions } from "./restic.ts";

/** Time allowed for listing or creating a repository. Restic itself retries for 15 minutes. */
const RESTIC_QUERY_TIMEOUT_MS = 60_000;
/** Time allowed for deleting backups and their data. The next prune continues the work. */
const RESTIC_PRUNE_TIMEOUT_MS = 3_600_000;
/** Time allowed for checking the repository's structure. */
const RESTIC_CHECK_TIMEOUT_MS = 3_600_000;
/** Delay between attempts on a locked repository. */
const LOCK_RETRY_DELAY_MS = 3_000;
/** Time for which a job waits for a prune to end before it stops any task. */
const LONG_LOCK_WAIT_MS = 600_000;
/** Time for which a transfer waits for a lock. Tasks may be stopped meanwhile. */
const SHORT_LOCK_WAIT_MS = 60_000;
/** Marks Kvorum's snapshots. Others in the same repository are never listed or deleted. */
const OWN_TAG = "kvorum";
const FILE_NAMES = { cluster: "cluster.snap", volume: "volume.tar" } as const;

/** The fields of a backup that its tags and host name record. */
export type BackupDescription = Omit<StoredBackup, "id" | "time">;

/** Receives the process that has locked the repository, such as `PID 12 on node-1`. */
type LockListener = (holder: string) => Promise<void>;

interface ListOptions {
  readonly onLocked?: LockListener;
  /** Receives restic's message if the listing omits a snapshot that cannot be read. */
  readonly onIncomplete?: ((problem: string) => void) | undefined;
}

/** The backups in a restic repository. Each is a restic snapshot with one file. */
export class BackupRepository {
  readonly #restic: ResticClient;
  readonly #options: ResticOptions;
  /** The locks at the last conflict by ID, each with the monotonic time of its discovery. */
  #lockDiscoveries: ReadonlyMap<string, number> = new Map();
  /** The monotonic time before which nothing is deleted. */
  #nextRemovalAt = Number.NEGATIVE_INFINITY;

  constructor(options: ResticOptions) {
    this.#restic = new ResticClient(options);
    this.#options = options;
  }

  get isDirectory(): boolean {
    return this.#options.repository.startsWith("/");
  }

  /**
   * Creates the repository. Agents never do so by themselves: on a file system that is not mounted
   * or not shared, each would create its own, which would be lost with its machine.
   */
  async create(signal: AbortSignal): Promise<void> {
    await this.#restic.run(["init"], RESTIC_QUERY_TIMEOUT_MS, signal);
  }

  /** Lists the backups, oldest first. With `onLocked`, returns only when no prune runs. */
  async list(
    signal: AbortSignal,
    { onLocked, onIncomplete }: ListOptions = {},
  ): Promise<StoredBackup[]> {
    const args = ["snapshots", "--json", "--tag", OWN_TAG, ...(onLocked ? [] : ["--no-lock"])];
    const onMessages = (text: string): void => {
      if (/(could not|failed to) load snapshot|Ignoring "/i.test(text))
        onIncomplete?.(`restic cannot read every snapshot: ${text}`);
    };
    const run = (): Promise<string> =>
      this.#restic.run(args, RESTIC_QUERY_TIMEOUT_MS, signal, onMessages);
    const output = await this.#retryWhileLocked(LONG_LOCK_WAIT_MS, signal, run, onLocked).catch(
      (error: unknown) => Promise.reject(this.#explainMissingRepository(error)),
    );
    const snapshots: JsonValue = JSON.parse(output);
    return (isJsonArray(snapshots) ? snapshots : [])
      .flatMap((snapshot) => decodeSnapshot(snapshot) ?? [])
      .sort((a, b) => a.time - b.time);
  }

  /** Saves an archive, and returns the backup's ID. `produce` runs again after a lock conflict. */
  async save(
    { node, ...fields }: BackupDescription,
    produce: ArchiveProducer,
    signal: AbortSignal,
  ): Promise<string> {
    const tags = Object.entries(fields)
      .filter(([, value]) => value !== "")
      .map(([name, value]) => `${name}=${encodeURIComponent(value ?? "")}`);
    const args = [
      ...["backup", "--json", "--force", "--stdin", `--stdin-filename=${FILE_NAMES[fields.kind]}`],
      ...[`--host=${node}`, `--tag=${[OWN_TAG, ...tags].join(",")}`],
    ];
    const output = await this.#retryWhileLocked(SHORT_LOCK_WAIT_MS, signal, () =>
      this.#restic.feed(args, produce, signal),
    );
    const [, id] = /"snapshot_id":"([0-9a-f]+)"/.exec(output) ?? [];
    if (id === undefined) throw new ResticError("unavailable", "restic saved no snapshot");
    return id;
  }

  /** Yields a backup's archive. Restic verifies each part before it is yielded. */
  read({ id, kind }: StoredBackup, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    // A prune can only make the read fail, and read-only credentials cannot write a lock.
    return this.#restic.stream(["dump", "--no-lock", id, `/${FILE_NAMES[kind]}`], signal);
  }

  /**
   * Deletes backups, and with `prunes`, all data that no backup needs. Restic's exclusive lock makes
   * this fail with code `conflict` while a backup or another prune runs.
   */
  async remove(ids: readonly string[], prunes: boolean, signal: AbortSignal): Promise<void> {
    if (this.#options.platform.clock.now() < this.#nextRemovalAt)
      throw new KvorumError("conflict", "waiting for running backups to renew their locks");
    const args = ["forget", "--quiet", "--cleanup-cache", ...(prunes ? ["--prune"] : []), ...ids];
    await this.#retryWhileLocked(0, signal, () =>
      this.#restic.run(args, RESTIC_PRUNE_TIMEOUT_MS, signal),
    );
  }

  /** Throws if a backup needs a file that is missing or truncated. Does not read the archives. */
  async verify(signal: AbortSignal): Promise<void> {
    // The lock would block backups, and restic tolerates the files that they add meanwhile.
    await this.#restic.run(["check", "--no-lock", "--quiet"], RESTIC_CHECK_TIMEOUT_MS, signal);
  }

  /**
   * Returns the ID of the lock that a deletion holds, if there is one. A running restic replaces its
   * lock every five minutes, which changes the ID.
   */
  async findExclusiveLock(signal: AbortSignal): Promise<string | undefined> {
    // An exclusive lock admits no other, so several locks belong to backups or to a live process.
    const [id, ...others] = await this.#listLocks(signal);
    if (id === undefined || others.length > 0) return undefined;
    // The lock may have been released since the listing.
    const lock = await this.#query(["cat", "lock", id], signal).catch(crashOnBug);
    return /"exclusive":\s*true/.test(lock ?? "") ? id : undefined;
  }

  /** Removes every lock. This is safe only while the exclusive lock of a dead process exists. */
  async removeAllLocks(signal: AbortSignal): Promise<void> {
    await this.#restic.run(["unlock", "--remove-all"], RESTIC_QUERY_TIMEOUT_MS, signal);
  }

  #query(args: readonly string[], signal: AbortSignal): Promise<string> {
    return this.#restic.run([...args, "--no-lock", "--quiet"], RESTIC_QUERY_TIMEOUT_MS, signal);
  }

  async #listLocks(signal: AbortSignal): Promise<readonly string[]> {
    const output = await this.#query(["list", "locks"], signal);
    return output.match(/^[0-9a-f]{64}$/gm) ?? [];
  }

  /**
   * Removes the locks once none of them is renewed. `restic unlock` is unsafe beside a live lock: it
   * judges one with this host name by its PID, which may be that of another machine or user.
   */
  async #removeStaleLocks(signal: AbortSignal): Promise<void> {
    const { clock } = this.#options.platform;
    const ids = await this.#listLocks(signal);
    const now = clock.now();
    this.#lockDiscoveries = new Map(ids.map((id) => [id, this.#lockDiscoveries.get(id) ?? now]));
    const ages = [...this.#lockDiscoveries.values()].map((discoveredAt) => now - discoveredAt);
    if (ages.length === 0 || ages.some((age) => age < STALE_LOCK_AGE_MS)) return;
    try {
      await this.#restic.run(["unlock"], RESTIC_QUERY_TIMEOUT_MS, signal);
    } finally {
      // A backup that has started since the listing may have lost its lock.
      this.#nextRemovalAt = clock.now() + LOCK_RENEWAL_WAIT_MS;
    }
  }

  async #retryWhileLocked<T>(
    waitMs: number,
    signal: AbortSignal,
    run: () => Promise<T>,
    onLocked?: LockListener,
  ): Promise<T> {
    const { clock } = this.#options.platform;
    const deadline = clock.now() + waitMs;
    for (;;) {
      try {
        return await run();
      } catch (error) {
        const isLocked = error instanceof ResticError && error.code === "conflict";
        if (!isLocked) throw error;
        await this.#removeStaleLocks(signal).catch(crashOnBug);
        if (clock.now() >= deadline) throw error;
        await onLocked?.(/PID \d+ on \S+/.exec(error.message)?.[0] ?? "unknown holder");
      }
      await sleepUnlessAborted(clock, LOCK_RETRY_DELAY_MS, signal);
    }
  }

  #explainMissingRepository(error: unknown): unknown {
    if (!(error instanceof ResticError && error.message.includes("Is there a repository")))
      return error;
    const sharing = this.isDirectory
      ? "Every node must mount the same directory. "
      : "Check its address and the credentials in backup.environment_file. ";
    return new KvorumError(
      "unavailable",
      `cannot open the repository. ${sharing}If it is new, run "kvorum backup init" once. ${error.message}`,
    );
  }
}

/** Returns the repository that an agent's configuration names. */
export function openRepository(
  config: {
    readonly backup: Pick<ResticOptions, "repository" | "passwordFile" | "environmentFile">;
    readonly dataDir: string;
  },
  platform: ResticOptions["platform"],
): BackupRepository {
  const cacheDirectory = config.dataDir === "" ? "" : join(config.dataDir, "restic-cache");
  return new BackupRepository({ ...config.backup, cacheDirectory, env, platform });
}

/** Returns the backup with an ID or ID prefix. Throws unless exactly one matches. */
export function findBackup(backups: readonly StoredBackup[], id: string): StoredBackup {
  const [found, ...others] = backups.filter((backup) => backup.id.startsWith(id));
  if (found === undefined || id === "")
    throw new KvorumError("not-found", `backup ${id} not found; see kvorum backup ls [VOLUME]`);
  if (others.length > 0) throw new KvorumError("bad-request", `backup ID ${id} is ambiguous`);
  return found;
}

function decodeSnapshot(snapshot: JsonValue): StoredBackup | undefined {
  const { id, time, hostname, tags, summary } = asJsonObject(snapshot);
  const fields = new URLSearchParams(isJsonArray(tags) ? tags.join("&") : "");
  const read = (name: keyof BackupDescription): string => fields.get(name) ?? "";
  const kind = read("kind");
  if (kind !== "cluster" && kind !== "volume") return undefined;
  const tagged = read("bytes") && Number(read("bytes"));
  // The summary counts the archive, which has headers even for an empty volume.
  const bytes = tagged === 0 ? 0 : (asJsonObject(summary)["total_bytes_processed"] ?? tagged);
  const copy = read("copy");
  const origin = read("origin");
  return {
    id: String(id),
    time: parseJsonTime(String(time)),
    kind,
    name: read("name"),
    node: String(hostname),
    clusterId: read("clusterId"),
    ...(fields.has("recoveryEpoch") && { recoveryEpoch: read("recoveryEpoch") }),
    volumeId: read("volumeId"),
    tenant: read("tenant"),
    ...(fields.has("namespaceUid") && { namespaceUid: read("namespaceUid") }),
    series: read("series"),
    ...(fields.has("dataId") && { dataId: read("dataId") }),
    ...((origin === "unaccepted" || origin === "replaced") && { origin }),
    ...(Number(read("capturedAt")) > 0 && { capturedAt: Number(read("capturedAt")) }),
    ...(fields.has("set") && { set: read("set") }),
    ...((copy === "stopped" || copy === "live") && { copy }),
    ...(read("restoreHook") && { restoreHook: read("restoreHook") }),
    retain: Number(read("retain")) || 0,
    bytes: typeof bytes === "number" ? bytes : undefined,
  };
}
