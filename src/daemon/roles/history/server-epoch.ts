import { EPOCH_TAG, type GossipService } from "../../../cluster/gossip/index.ts";
import {
  isEpochReplacedBy,
  isEpochSupersededBy,
  isLogCovered,
  judgeLog,
  type RaftNode,
} from "../../../cluster/raft/index.ts";
import type { RpcTransport } from "../../../cluster/rpc/index.ts";
import {
  type EpochRecord,
  markReplaced,
  type UnusedFiles,
  writeEpochFile,
} from "../../../cluster/storage/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { NodeOptions, OpenedStorage } from "../options.ts";
import { setTag } from "../self-reports.ts";
import type { KnownPeer } from "./peer-directory.ts";
import { fetchEpochs, type PeerEpoch } from "./peer-epochs.ts";

export interface ServerEpochParts {
  readonly storage: OpenedStorage;
  readonly raft: RaftNode;
  readonly rpc: RpcTransport;
  readonly lan: GossipService | undefined;
  /** The content of `epoch.json` at the start. */
  readonly stored: EpochRecord | undefined;
  listPeers(): readonly KnownPeer[];
}

/**
 * Compares this server's history with those of its pool, and applies the rule for discarding (see
 * `daemon/recovery`). A replaced server restarts without its files, and rejoins if the rule allows.
 */
export class ServerEpochTracker implements AsyncDisposable {
  /** The names of the live servers that have an unrelated history. */
  rivals: readonly string[] = [];
  rivalEpochs: EpochRecord["rivalEpochs"];
  readonly #options: NodeOptions;
  readonly #parts: ServerEpochParts;
  #stored: EpochRecord | undefined;
  #newest: string | undefined;
  /** The epoch that may replace the unused files. */
  #followed: string | undefined;
  #writing: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: NodeOptions, parts: ServerEpochParts) {
    this.#options = options;
    this.#parts = parts;
    this.#stored = parts.stored;
    this.rivalEpochs = parts.stored?.rivalEpochs;
    this.#newest = parts.stored?.newest;
    this.#judgeOwnLog([]);
  }

  /** The files that the server has started without, until a leader admits it. */
  get unused(): UnusedFiles | undefined {
    const { raft, storage } = this.#parts;
    return raft.status().term === 0 ? storage.unused : undefined;
  }

  /** The epoch of the log in use, or `undefined` if it is empty. */
  get #epoch(): string | undefined {
    const { lastLogIndex, configuration } = this.#parts.raft.status();
    return lastLogIndex === 0 ? undefined : (configuration.epoch ?? "");
  }

  /** Lists the voters of the stored epoch that are not running, unless a leader is in contact. */
  listAbsentPeers(): readonly string[] {
    if (this.#parts.raft.status().leader !== undefined) return [];
    const alive = this.#parts.listPeers().map(({ name }) => name);
    return (this.#stored?.peers ?? []).filter((name) => !alive.includes(name));
  }

  /** Advertises and stores the epoch, and asks the other servers if theirs may differ. */
  async update(): Promise<void> {
    const { raft, lan, listPeers } = this.#parts;
    const epoch = this.#epoch;
    if (lan !== undefined)
      setTag(lan, EPOCH_TAG, raft.fault?.kind === "replaced" ? undefined : epoch);
    // A server without a tag may have started a cluster since, and then gossips only within that.
    const differs = (peer: KnownPeer): boolean => epoch !== undefined && peer.epoch !== epoch;
    await this.compareWith(this.unused === undefined ? listPeers().filter(differs) : listPeers());
    await this.#store();
    if (!this.#isClosed) this.#restartIfReplaced();
  }

  async compareWith(servers: readonly KnownPeer[]): Promise<void> {
    const { rpc, raft, storage } = this.#parts;
    const answers = await fetchEpochs(rpc, servers);
    // A server that is known only by its address may belong to a recovered copy of this cluster.
    // Ignore it unless its lineage names this server.
    const peers = answers.filter(
      ({ address, lineage }) =>
        !servers.some((server) => server.isStranger && server.address === address) ||
        lineage?.released.some(({ serverId }) => serverId === storage.id),
    );
    for (const { epoch } of peers) {
      const known = this.#newest ?? this.#epoch ?? this.unused?.epoch;
      if (known !== undefined && isEpochReplacedBy(known, epoch)) this.#newest = epoch;
    }
    this.#judgeOwnLog(peers);
    if (this.unused !== undefined) this.#judgeUnusedFiles(this.unused, peers);
    const own = raft.fault?.kind === "replaced" ? undefined : this.#epoch;
    const isRival = (peer: PeerEpoch): boolean =>
      own !== undefined &&
      peer.epoch !== own &&
      !isEpochSupersededBy(peer.epoch, raft.status().configuration);
    const rivals = answers.filter(isRival);
    if (rivals.length > 0) this.rivalEpochs = [...new Set(rivals.map(({ epoch }) => epoch))].sort();
    this.rivals = rivals.map(({ name }) => name).sort();
  }

  /** Waits for a write, which must not outlast the lock of the data directory. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled([this.#writing]);
  }

  #judgeOwnLog(peers: readonly PeerEpoch[]): void {
    const { raft } = this.#parts;
    const own = this.#epoch;
    if (own === undefined) return;
    if (this.#isOutdated(own) || peers.some((peer) => isEpochSupersededBy(own, peer)))
      raft.markReplaced("recovery");
    else this.#newest = own;
  }

  #judgeUnusedFiles(unused: UnusedFiles, peers: readonly PeerEpoch[]): void {
    const { raft, storage } = this.#parts;
    const { epoch, end, replacedBy } = unused;
    const isOwnEpochLive =
      peers.some((peer) => peer.epoch === epoch) &&
      !peers.some((peer) => isEpochSupersededBy(epoch ?? "", peer));
    // If the epoch is unchanged, the server needs only a majority's admission to get new data.
    if (replacedBy === undefined && (epoch === undefined || isOwnEpochLive)) return;
    const log = {
      serverId: storage.id,
      epoch: epoch ?? "",
      end,
      hasDiverged: replacedBy === "divergence",
    };
    const current = peers.filter((peer) => !this.#isOutdated(peer.epoch));
    const successors = current.filter(({ lineage }) => judgeLog(lineage, log) !== undefined);
    const successor = successors.find(({ isLeader }) => isLeader);
    if (successor !== undefined) {
      unused.isCovered = isLogCovered(successor.lineage, log, unused.isEndKnown);
      this.#followed = successor.epoch;
      raft.followEpoch(successor.epoch);
    } else if (
      successors.length === 0 &&
      raft.fault?.kind !== "replaced" &&
      current.some((peer) => isEpochSupersededBy(log.epoch, peer))
    )
      raft.markReplaced(replacedBy ?? "recovery");
  }

  #isOutdated(epoch: string): boolean {
    return this.#newest !== undefined && isEpochReplacedBy(epoch, this.#newest);
  }

  async #store(): Promise<void> {
    const { config, platform } = this.#options;
    if (this.#newest === undefined || this.#isClosed) return;
    const { id: nodeId, configuration } = this.#parts.raft.status();
    const own = this.#epoch;
    const peers = configuration.servers
      .filter(({ id, name, suffrage }) => id !== nodeId && name !== "" && suffrage === "voter")
      .map(({ name }) => name);
    const record = {
      ...this.#stored,
      newest: this.#newest,
      rivalEpochs: this.rivalEpochs,
      ...(own !== undefined && { own, nodeId, peers }),
    };
    if (JSON.stringify(record) === JSON.stringify(this.#stored)) return;
    this.#writing = writeEpochFile(platform.files, config.dataDir, record);
    await this.#writing;
    this.#stored = record;
  }

  #restartIfReplaced(): void {
    const { config, platform, restart } = this.#options;
    const { fault } = this.#parts.raft;
    const hasStartedReplaced =
      this.unused?.replacedBy !== undefined && this.#followed === undefined;
    if (fault?.kind !== "replaced" || hasStartedReplaced || config.dataDir === "") return;
    // The agent logs a failure, and the next update tries again.
    restart?.(() => markReplaced(platform.files, config.dataDir, fault.cause)).catch(crashOnBug);
  }
}
