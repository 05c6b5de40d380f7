import { join } from "node:path";
import { env } from "node:process";
import { DAMAGED_SETS_RETAINED, deleteCoveredSets } from "../../../cluster/storage/index.ts";
import {
  getDelayUntilNextPeriodMs,
  getDiskReserveBytes,
  RecurringTask,
} from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { MethodRequest } from "../../../model/index.ts";
import type { HistoryView, Server } from "../../../server/index.ts";
import type { StateStore } from "../../../server/state/index.ts";
import type { RecoveryService } from "../../recovery/index.ts";
import type { GossipPools, NodeOptions } from "../options.ts";
import { type KnownPeer, PeerDirectory } from "./peer-directory.ts";
import { type ServerEpochParts, ServerEpochTracker } from "./server-epoch.ts";

const CHECK_INTERVAL_MS = 2_000;
/**
 * How often to delete set-aside files whose writes the cluster has. They are deleted sooner if a
 * refill needs their space.
 */
const CLEANUP_INTERVAL_MS = 20_000;
const REQUEST_FILE_PATTERN = /^recovery-\w+\.request$/;

interface HistoryParts extends Omit<ServerEpochParts, "listPeers" | "lan"> {
  readonly pools: GossipPools | undefined;
  listJoinAddresses(): readonly string[];
  readonly state: StateStore;
  readonly scope: Scope;
}

/** Runs a server's checks of its epoch and its data directory, and loads a recovery on demand. */
export class ServerHistory implements HistoryView {
  readonly #options: NodeOptions;
  readonly #parts: HistoryParts;
  readonly #epochs: ServerEpochTracker;
  readonly #peers: PeerDirectory;
  #server: Server | undefined;
  #recovery: Promise<RecoveryService> | undefined;
  #isAnswering = false;
  #nextCleanupAt = 0;

  constructor(options: NodeOptions, parts: HistoryParts) {
    this.#options = options;
    this.#parts = parts;
    this.#peers = new PeerDirectory({
      ...parts,
      random: options.platform.random,
      self: { id: parts.storage.id, name: options.config.nodeName, address: parts.rpc.address },
      listMembers: () => this.#server?.members() ?? [],
      listConfigured: () => (this.#epochs.unused ?? parts.raft.status().configuration).servers,
    });
    this.#epochs = new ServerEpochTracker(options, {
      ...parts,
      lan: parts.pools?.lan,
      listPeers: () => this.listPeers(),
    });
  }

  get unused(): HistoryView["unused"] {
    return this.#epochs.unused;
  }

  get rivals(): readonly string[] {
    return this.#epochs.rivals;
  }

  get rivalEpochs(): HistoryView["rivalEpochs"] {
    return this.#epochs.rivalEpochs;
  }

  start(server: Server): void {
    const { raft, scope } = this.#parts;
    this.#server = server;
    scope.use(this.#epochs);
    const epochCheck = this.#repeat("epoch check", () => this.#epochs.update());
    scope.use(raft.onLeadership(() => epochCheck.next(0)));
    scope.use(raft.onConfiguration(() => epochCheck.next(0)));
    epochCheck.next(0);
    this.#repeat("search for servers", () => this.#peers.searchOutsidePool()).next(
      CHECK_INTERVAL_MS,
    );
    if (this.#options.encryption !== undefined)
      this.#repeat("data directory check", () => this.#checkDirectory()).next(CHECK_INTERVAL_MS);
  }

  listAbsentPeers(): readonly string[] {
    return this.#epochs.listAbsentPeers();
  }

  listPeers(): readonly KnownPeer[] {
    return this.#peers.list();
  }

  async handleRecovery(request: MethodRequest<"Status.Recovery">): Promise<unknown> {
    if (request.step === "identify") return this.#peers.signChallenge(request.secret);
    if (request.step === "confirm" && this.#recovery === undefined) return false;
    return (await this.loadRecovery()).handle(request);
  }

  /** Rejects with code `unavailable` if the server has no data directory. */
  async loadRecovery(): Promise<RecoveryService> {
    const { config, platform, encryption } = this.#options;
    if (encryption === undefined)
      throw new KvorumError("unavailable", "This server has no data directory");
    this.#recovery ??= import("../../recovery/index.ts").then(
      ({ RecoveryService }) =>
        new RecoveryService({
          ...this.#parts,
          id: this.#parts.storage.id,
          name: config.nodeName,
          address: this.#parts.rpc.address,
          platform,
          encryption,
          directory: config.dataDir,
          env,
          backup: { location: config.backup.directory, datacenter: config.datacenter },
          listPeers: () => this.listPeers(),
          hasMismatch: () => this.#server?.hasMismatch() === true,
          checkEpochs: () => this.#epochs.compareWith(this.listPeers()),
        }),
    );
    return this.#recovery;
  }

  #repeat(name: string, run: () => Promise<void>): RecurringTask {
    const { clock, jobs, log } = this.#options.platform;
    const { scope } = this.#parts;
    return scope.use(
      new RecurringTask({
        clock,
        job: jobs.add({ name }),
        run,
        pauseMs: () => getDelayUntilNextPeriodMs(clock.now(), CHECK_INTERVAL_MS),
        failed: (error) => log.logger.warn(`The ${name} failed`, { error }),
      }),
    );
  }

  async #checkDirectory(): Promise<void> {
    const { config, platform } = this.#options;
    const { raft } = this.#parts;
    const raftDir = join(config.dataDir, "raft");
    const names = await platform.files.list(raftDir);
    const request = names.find((name) => REQUEST_FILE_PATTERN.test(name));
    if (request !== undefined) this.#answer(join(raftDir, request));
    // The open log keeps accepting writes after its files have been deleted or unmounted.
    if (!names.includes("log") && raft.fault === undefined) await raft.checkStorage();
    if (names.includes("damaged")) await this.#deleteCoveredFiles(raftDir);
  }

  /** Deletes files that were set aside, but only while a leader of their replacement is in contact. */
  async #deleteCoveredFiles(raftDir: string): Promise<void> {
    const { config, platform } = this.#options;
    const { raft } = this.#parts;
    const isRefilling = raft.fault !== undefined;
    if (!raft.isInContact() || (!isRefilling && platform.clock.now() < this.#nextCleanupAt)) return;
    this.#nextCleanupAt = platform.clock.now() + CLEANUP_INTERVAL_MS;
    const space = await platform.files.space(raftDir);
    const isShort =
      space !== undefined &&
      space.freeBytes < 2 * getDiskReserveBytes(space) + raft.estimateSnapshotBytes();
    if (isShort || !isRefilling)
      await deleteCoveredSets(platform, config.dataDir, isShort ? 0 : DAMAGED_SETS_RETAINED);
  }

  /** Answers one request at a time. No scope owns this work, because it outlasts a restart. */
  #answer(path: string): void {
    const { platform, restart } = this.#options;
    if (this.#isAnswering || restart === undefined) return;
    this.#isAnswering = true;
    const answer = async (): Promise<void> => {
      const { answerRequest } = await import("../../recovery/index.ts");
      const recovery = await this.loadRecovery();
      await answerRequest(platform, path, (request, reporter) =>
        recovery.recover(request, reporter, restart),
      );
    };
    runInBackground(
      answer().finally(() => {
        this.#isAnswering = false;
      }),
      (error) => platform.log.logger.error("Failed to answer `kvorum recover`", { error }),
    );
  }
}
