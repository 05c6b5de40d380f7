import {
  type Clock,
  DiskSpaceGuard,
  FairQueue,
  MAX_LOG_COMPACTION_BYTES,
  TimeSlicer,
  waitForTimeSlice,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { ByteCollector } from "../../lib/util/byte-collector.ts";
import { BadRequestError, KvorumError, wrapError } from "../../lib/util/errors.ts";
import { asLogIndex, asTerm } from "../../lib/util/ids.ts";
import { toAsyncIterable, toPageStream } from "../../lib/util/page-stream.ts";
import {
  createUpgradeRequiredError,
  getCaller,
  getUuidError,
  KEPT_ACLS_NOTE,
  LOG_VERSION,
  type RestoreReport,
  SAFE_TO_REPEAT,
  type StreamingRpcMethods,
} from "../../model/index.ts";
import { type CallCancellation, createCancelledError } from "../cancel.ts";
import type { ConsulStateConverter } from "../consul-snapshot/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import type { SnapshotFiles } from "../interfaces.ts";
import { createAwaitingSnapshotError, isAwaitingSnapshot } from "../leader/initial-snapshot.ts";
import type { LeaderTaskRunner } from "../leader/tasks.ts";
import { MAX_RESTORE_CHUNKS_IN_FLIGHT, RESTORE_CHUNK_BYTES } from "../limits.ts";
import { createDiskShortageError, describeQuotaUsage } from "../quota/messages.ts";
import type { ReadStreamLimiter } from "../reads/read-streams.ts";
import type { ReadRouter } from "../reads/reads.ts";
import {
  type ArchiveHeader,
  checkStateFormat,
  readArchive,
  readFileChunks,
  type SnapshotArchive,
  writeArchive,
} from "../snapshot-archive/index.ts";
import {
  describeLineage,
  getRestoreIndex,
  inspectSnapshot,
  type KeepOptions,
  measureSnapshot,
  type SnapshotLineage,
  type StateSnapshot,
  type StateStore,
} from "../state/index.ts";
import { includeUpgradeHold } from "../upgrade/hold.ts";
import { generateUuid } from "../uuid.ts";
import { chooseKeptAccess, rejectWorkloads } from "../workloads/endpoints/restore-access.ts";
import { describeRestoreLosses } from "../workloads/endpoints/restore-losses.ts";
import { describeUndo } from "./restore-outcome.ts";

interface SnapshotDeps {
  readonly context: ServerContext;
  readonly leaderTasks: LeaderTaskRunner;
  readonly streams: ReadStreamLimiter;
  readonly files: SnapshotFiles | undefined;
}

interface RestoreRequest {
  readonly id: string;
  /** Accessor ID of the caller's token, or empty. */
  readonly tokenId: string;
  readonly isUnprivileged?: boolean | undefined;
  readonly restoresAcls?: boolean | undefined;
  /** Whether the replaced state is saved first. */
  readonly savesState: boolean;
  /** The Raft term in which the request arrived. The restore is abandoned in any other. */
  readonly term: number;
}

/** Saves and restores snapshots of the entire state. */
export class SnapshotEndpoint {
  readonly #context: ServerContext;
  readonly #duties: LeaderTaskRunner;
  readonly #reads: ReadRouter;
  readonly #spoolDirectory: string;
  /** Runs restores one at a time, because the start of one aborts the previous one. */
  readonly #restores: FairQueue;
  readonly #saves: FairQueue;
  readonly #downloads: FairQueue;
  readonly #streams: ReadStreamLimiter;
  readonly #files: SnapshotFiles | undefined;

  constructor(
    { context, leaderTasks, streams, files }: SnapshotDeps,
    reads: ReadRouter,
    spoolDirectory: string,
  ) {
    this.#context = context;
    this.#duties = leaderTasks;
    this.#reads = reads;
    this.#streams = streams;
    this.#files = files;
    this.#restores = new FairQueue("backups", context.platform.clock);
    this.#saves = new FairQueue("backups", context.platform.clock);
    this.#downloads = new FairQueue("downloads", context.platform.clock);
    this.#spoolDirectory = spoolDirectory;
  }

  /**
   * Streams an archive of the current state. Iterates over the snapshot twice, because the archive
   * header contains the content size. The first passes run one at a time, because each takes a
   * share of the time slice from large catalog reads.
   */
  async save(
    { options, isUnprivileged, wantsFileKey }: StreamingRpcMethods["Snapshot.Save"]["request"],
    cancel: CallCancellation,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]> {
    this.#context.access.checkSnapshots(options.token);
    const request = { caller: getCaller({ options }), onCancel: cancel.onCancel };
    const permit = await this.#downloads.acquire(request);
    try {
      const { meta, chunks } = await this.#saves.run(request, () =>
        this.saveUnchecked(options.consistency === "stale", cancel, isUnprivileged),
      );
      const download = this.#streams.hold(permit, toPageStream(chunks));
      cancel.onCancel(() => download[Symbol.dispose]());
      const fileKey = wantsFileKey === true ? this.#files?.createFileKey() : undefined;
      return { meta: { ...meta, ...(fileKey && { fileKey }) }, chunks: toAsyncIterable(download) };
    } catch (error) {
      permit[Symbol.dispose]();
      throw error;
    }
  }

  /** Like `save`, without an ACL check or a queue, for the server's own backups. */
  async saveUnchecked(
    isStale: boolean,
    cancel?: CallCancellation,
    isUnprivileged = false,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]> {
    if (isAwaitingSnapshot(this.#context)) throw createAwaitingSnapshotError();
    if (!isStale) await this.#reads.confirmLeadership();
    const { raft, state, platform, logger } = this.#context;
    if (isUnprivileged) rejectWorkloads(state.tables);
    const { configuration, configurationIndex, term } = raft.status();
    const index = state.lastIndex;
    const { lastContactMs, knownLeader } = this.#reads.contact();
    const snapshot = state.snapshot();
    try {
      let sizeBytes = 0;
      for await (const chunk of chunksWithYield(snapshot, platform.clock)) {
        if (cancel?.fired === true) throw createCancelledError();
        sizeBytes += chunk.byteLength;
      }
      logger.info("Saving a snapshot", { index, bytes: sizeBytes });
      const meta = {
        index: asLogIndex(index),
        term: asTerm(term),
        configuration,
        configurationIndex,
      };
      const id = `${term}-${index}-${Math.floor(platform.clock.wall())}`;
      const content = chunksWithYield(snapshot, platform.clock, cancel && "snapshot downloads");
      const archive = writeArchive({ meta, id, sizeBytes, chunks: content });
      const chunks = releaseWhenDone(archive, snapshot);
      return { meta: { index, lastContactMs, knownLeader }, chunks };
    } catch (error) {
      snapshot.release();
      throw error;
    }
  }

  /**
   * Verifies the whole archive, then replicates it through the log in chunks. Each server assembles
   * the new state separately and swaps it in at the same index, so the restore is atomic even if a
   * server fails. Clients' writes wait meanwhile. The cluster keeps its membership (see
   * `state/restore/rules.ts`). Resolves when a quorum has the new state and the leader loops
   * have restarted. A cancellation takes effect until the replication starts.
   */
  async restore(
    request: StreamingRpcMethods["Snapshot.Restore"]["request"],
    cancel: CallCancellation,
  ): Promise<RestoreReport> {
    const { access, platform, restoreAttempts } = this.#context;
    access.checkSnapshots(request.options.token);
    // The ID names a file and the new epoch.
    const { id = generateUuid(platform.random) } = request;
    if (getUuidError(id) !== undefined) throw new BadRequestError("The restore's ID is no UUID");
    return restoreAttempts.run(id, () => this.#restoreUpload({ ...request, id }, cancel));
  }

  async #restoreUpload(
    {
      body,
      options,
      id,
      ...choices
    }: StreamingRpcMethods["Snapshot.Restore"]["request"] & { readonly id: string },
    cancel: CallCancellation,
  ): Promise<RestoreReport> {
    const { access, raft } = this.#context;
    const { term } = raft.status();
    await this.#reads.confirmLeadership();
    const tokenId = access.settings.enabled ? (access.tokens.token(options.token)?.id ?? "") : "";
    await using archive = await this.#spool(body, id);
    const request = { caller: getCaller({ options }), onCancel: cancel.onCancel };
    return await this.#restores.run(request, async () => {
      if (cancel.fired) throw createCancelledError();
      // An earlier restore may have replaced the tokens.
      access.checkSnapshots(options.token);
      const restore = { ...choices, id, tokenId, savesState: true, term };
      const report = await this.#restoreArchive(archive, restore, cancel);
      await this.#duties.started;
      return report;
    });
  }

  /** Like `restore`, for a leader task: it neither checks ACLs nor waits for the leader loops. */
  async restoreFile(path: string, cancel: CallCancellation): Promise<void> {
    const { files, random } = this.#context.platform;
    const id = generateUuid(random);
    const { term } = this.#context.raft.status();
    await using archive = await this.#spool(readFileChunks(files, path), id);
    await this.#restoreArchive(archive, { id, tokenId: "", savesState: false, term }, cancel);
  }

  async #spool(body: AsyncIterable<Uint8Array>, id: string): Promise<SnapshotArchive> {
    const { files } = this.#context.platform;
    await files.makeDirectory(this.#spoolDirectory);
    const plain = this.#files?.decrypt(body) ?? body;
    return readArchive(plain, { files, spoolPath: `${this.#spoolDirectory}/restore-${id}` });
  }

  async #restoreArchive(
    archive: SnapshotArchive,
    { id, tokenId, isUnprivileged, restoresAcls = false, savesState, term }: RestoreRequest,
    cancel: CallCancellation,
  ): Promise<RestoreReport> {
    const { logger, quota, state, access, raft, settings } = this.#context;
    // The restore's own work makes this server slow, which is no reason to replace it.
    using _leadership = raft.deferHandover();
    if (isUnprivileged) rejectWorkloads(state.tables);
    checkStateFormat(archive.header);
    await this.#checkDiskSpace(archive.header);
    await checkSnapshotRestorable(this.#context, archive);
    const { index } = archive.header;
    let lineage: SnapshotLineage = { clusterId: "", index, aclsEnabledAt: undefined };
    using _room = await this.#reserveRoom(archive, cancel, (tables) => {
      this.#checkTerm(term);
      if (isUnprivileged) rejectWorkloads(tables);
      // Each call sees the rows of one chunk.
      const { clusterId, aclsEnabledAt = lineage.aclsEnabledAt } = describeLineage(tables, index);
      lineage = { clusterId: clusterId || lineage.clusterId, index, aclsEnabledAt };
    });
    const kept = chooseKeptAccess(this.#context, lineage, restoresAcls);
    const hasAccessRules =
      access.settings.enabled || state.workloads.view().cluster?.kubernetes !== undefined;
    const notes = kept.acls === "current" && hasAccessRules ? [KEPT_ACLS_NOTE] : [];
    const converter = await createConverter(archive.header);
    logger.warn("Restoring a snapshot", {
      id: archive.header.id,
      index: archive.header.index,
      bytes: archive.header.sizeBytes,
    });
    // The restore restarts the leader tasks, which forget the quotas of the other servers.
    const limit = quota.memory.getStatus();
    const { services, volumes } = this.#context.state.workloads.view();
    const chunks = converter?.convert(archive.chunks()) ?? archive.chunks();
    await this.#context.restoreFence.holdClientsDuring(async () => {
      // A later snapshot would also contain the staged chunks.
      const path = savesState ? await this.#saveReplacedState(id) : undefined;
      const hasReplacedAcls = hasAccessRules && kept.acls !== "current";
      const undo =
        path === undefined ? undefined : { node: settings.nodeName, path, hasReplacedAcls };
      if (undo !== undefined) notes.push(describeUndo(undo));
      const keep = { tokenId, ...kept, undo };
      await this.#replicate({ id, term, keep }, includeUpgradeHold(this.#context, chunks));
    });
    logger.info("Snapshot restored", { id: archive.header.id });
    const losses = await new TimeSlicer(this.#context.platform.clock).drive(
      describeRestoreLosses({ services, volumes }, this.#context.state.workloads.view()),
    );
    const warnings = [...(converter?.warnings ?? []), ...losses];
    const usage = { ...limit, sizeBytes: this.#context.state.sizeBytes };
    if (usage.sizeBytes > usage.quotaBytes)
      warnings.push(`The store is full and refuses new data: the ${describeQuotaUsage(usage)}`);
    for (const warning of warnings) logger.warn(warning, { id: archive.header.id });
    return { warnings, notes };
  }

  /** Saves the state that a restore is about to replace, and returns the file's path. */
  async #saveReplacedState(id: string): Promise<string | undefined> {
    // This entry changes nothing, but is applied after the writes that have already been proposed.
    await propose(this.#context, "restore", { step: "abort", id }, SAFE_TO_REPEAT);
    const lastRestoreIndex = getRestoreIndex(this.#context.state.tables);
    return this.#files?.saveBeforeRestore(lastRestoreIndex).catch((error: unknown) => {
      crashOnBug(error);
      throw wrapError("disk", "Cannot save the state that the restore would replace", error);
    });
  }

  /** Throws if leadership has changed, because the next leader may have ruled the restore out. */
  #checkTerm(term: number): void {
    const { raft, leadership } = this.#context;
    if (raft.status().term !== term || !leadership.isLeader)
      throw new KvorumError("not-leader", "The leader has changed");
  }

  /**
   * Measures the archive's state and reserves memory for it until the result is disposed of. Throws
   * an error with code `quota` if it does not fit beside the current state on every server.
   */
  async #reserveRoom(
    archive: SnapshotArchive,
    cancel: CallCancellation,
    inspect: (tables: StateStore["tables"]) => void,
  ): Promise<Disposable> {
    const { quota, platform } = this.#context;
    const converter = await createConverter(archive.header);
    const bytes = await measureSnapshot(
      splitIntoEntries(converter?.convert(archive.chunks()) ?? archive.chunks()),
      {
        limitBytes: quota.memory.restoreRoomBytes,
        inspect,
        async pause() {
          await waitForTimeSlice(platform.clock);
          if (cancel.fired) throw createCancelledError();
        },
      },
    );
    return quota.memory.reserveRestore(bytes);
  }

  /** Rejects unless the disks can take the whole state into the log, beside the spooled copy. */
  async #checkDiskSpace({ sizeBytes }: ArchiveHeader): Promise<void> {
    const { raft, platform } = this.#context;
    const shortage = raft.getDiskShortage();
    if (shortage !== undefined) throw createDiskShortageError(shortage);
    const guard = new DiskSpaceGuard({
      files: platform.files,
      directory: this.#spoolDirectory,
      errorCode: "quota",
    });
    // A compaction of the log briefly holds a second copy.
    await guard.expect(sizeBytes + Math.min(sizeBytes, MAX_LOG_COMPACTION_BYTES));
  }

  async #replicate(
    { id, term, keep }: Pick<RestoreRequest, "id" | "term"> & { readonly keep: KeepOptions },
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    try {
      unwrapWriteOutcome(
        await propose(this.#context, "restore", { step: "begin", id }, SAFE_TO_REPEAT),
      );
      const inFlight: Promise<void>[] = [];
      let number = 0;
      for await (const bytes of splitIntoEntries(chunks)) {
        const proposal = propose(
          this.#context,
          "restore",
          {
            step: "chunk",
            id,
            number,
            bytes,
          },
          SAFE_TO_REPEAT,
        ).then((outcome) => void unwrapWriteOutcome(outcome));
        // The promise is awaited later. Prevent an unhandled rejection until then.
        proposal.catch(() => undefined);
        inFlight.push(proposal);
        number++;
        if (inFlight.length >= MAX_RESTORE_CHUNKS_IN_FLIGHT) await inFlight.shift();
      }
      await Promise.all(inFlight);
      this.#checkTerm(term);
      const commit = propose(
        this.#context,
        "restore",
        { step: "commit", id, chunks: number, keep },
        SAFE_TO_REPEAT,
      );
      unwrapWriteOutcome(await this.#context.restoreFence.closeDuring(commit));
    } catch (error) {
      // If this abort also fails, the next leader aborts the restore.
      await propose(this.#context, "restore", { step: "abort", id }, SAFE_TO_REPEAT).catch(
        () => undefined,
      );
      throw error instanceof KvorumError && error.code === "not-leader"
        ? new KvorumError("leadership-lost", `Restore was interrupted: ${error.message}`)
        : error;
    }
  }
}

/** Returns a converter if Consul wrote the snapshot. */
async function createConverter(header: ArchiveHeader): Promise<ConsulStateConverter | undefined> {
  if (header.stateFormat !== undefined) return undefined;
  const { ConsulStateConverter } = await import("../consul-snapshot/index.ts");
  return new ConsulStateConverter(header.index);
}

/** Aborts a restore that a previous leader left incomplete. */
export async function abortAbandonedRestore(context: ServerContext): Promise<void> {
  const id = context.state.restoring;
  if (id === undefined) return;
  context.logger.warn("Aborting a restore that a previous leader left incomplete", { id });
  try {
    await propose(context, "restore", { step: "abort", id }, SAFE_TO_REPEAT);
  } catch (error) {
    crashOnBug(error);
    context.logger.warn("Failed to abort the incomplete restore", { error });
  }
}

/** Yields the snapshot's chunks, returning to the event loop after each. */
async function* chunksWithYield(
  snapshot: StateSnapshot,
  clock: Clock,
  group?: string,
): AsyncGenerator<Uint8Array> {
  for (const chunk of snapshot.chunks()) {
    yield chunk;
    await waitForTimeSlice(clock, group);
  }
}

/** Re-chunks a byte stream so that each chunk fits in one log entry. */
async function* splitIntoEntries(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const collector = new ByteCollector();
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.byteLength; ) {
      const part = chunk.subarray(at, at + RESTORE_CHUNK_BYTES - collector.size);
      collector.add(part);
      at += part.byteLength;
      if (collector.size === RESTORE_CHUNK_BYTES) yield collector.take();
    }
  }
  if (collector.size > 0) yield collector.take();
}

async function* releaseWhenDone(
  chunks: AsyncIterable<Uint8Array>,
  snapshot: StateSnapshot,
): AsyncGenerator<Uint8Array> {
  try {
    yield* chunks;
  } finally {
    snapshot.release();
  }
}

/**
 * Throws an error with code `unavailable` if a server of the cluster is too old to load the
 * archive.
 */
export async function checkSnapshotRestorable(
  { logVersions }: ServerContext,
  archive: SnapshotArchive,
): Promise<void> {
  await logVersions.waitForMinimum();
  if (logVersions.common >= LOG_VERSION) return;
  if (archive.header.stateFormat === undefined)
    throw createUpgradeRequiredError("a Consul snapshot");
  const { logVersion } = await inspectSnapshot(archive.chunks());
  if (logVersion > logVersions.common) throw createUpgradeRequiredError("this snapshot");
}
