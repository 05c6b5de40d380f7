import type { Logger, RandomSource } from "../../lib/platform/index.ts";
import type { LogIndex, NodeId } from "../../lib/util/ids.ts";
import {
  findServer,
  type GateMessage,
  type LogPosition,
  type ProbeMessage,
  type RaftCore,
  type RaftEvent,
  type RaftMessage,
  type WireMessage,
} from "./core/index.ts";
import { contradictsCommittedEntry } from "./divergence.ts";
import { isEpochReplacedBy } from "./epoch.ts";
import type { RaftTransport, ReplacementCause, StorageDamage } from "./interfaces.ts";

const ROLLBACK_REASON =
  "its log lacks entries that it had acknowledged, as after a restore of its disk from an old copy";
/** The number of distinct warnings that are remembered, so that each is logged once. */
const MAX_REMEMBERED_WARNINGS = 64;

export interface PeerGateOptions {
  readonly core: RaftCore;
  /** The commit index before the restart. The core learns it from the next leader. */
  readonly storedCommitIndex: number;
  readonly transport: RaftTransport;
  readonly random: RandomSource;
  readonly log: Logger;
  readonly step: (event: RaftEvent, onAccepted?: (index: LogIndex) => void) => void;
  readonly holdsElections: () => boolean;
  /** Called when a message shows that the cluster continues with another history. */
  readonly onReplaced: (cause: ReplacementCause) => void;
  /** Called when a leader has admitted this server after a loss of data. */
  readonly onReadmitted: (reason: string) => void;
}

/**
 * Stands between the transport and the core, and passes on only the messages for which Raft's
 * assumptions hold: both logs have the same epoch, and this server has forgotten nothing. The
 * README describes epochs, and spec/raft.qnt admission.
 */
export class PeerGate {
  /** While set, no message passes in either direction. */
  isPaused = false;
  readonly #options: PeerGateOptions;
  /** The epoch that this server follows while its log is empty. */
  #adoptedEpoch: string | undefined;
  /** The only epoch whose leader may replace this server's unusable files. */
  #requiredEpoch: string | undefined;
  #replacedBy: ReplacementCause | undefined;
  /** This server's request for admission. */
  #request: { readonly nonce: string } | undefined;
  #lossReason: string | undefined;
  /** The floor that this leader appended for each peer's latest request. */
  readonly #floors = new Map<NodeId, LogPosition & { readonly nonce: string }>();
  /** The last message that was sent, so that the transport encodes it once for all peers. */
  #lastSent: { readonly message: unknown; readonly wire: WireMessage } | undefined;
  readonly #warnings = new Set<string>();

  constructor(options: PeerGateOptions) {
    this.#options = options;
  }

  /** Why this server waits for admission, if it is known to have lost data. */
  get lossReason(): string | undefined {
    return this.#lossReason;
  }

  /**
   * Why this server has started without its files. It does not join until `followEpoch` is called.
   */
  get replacedBy(): ReplacementCause | undefined {
    return this.#replacedBy;
  }

  /** The epoch of this server, or `undefined` if it can still join any. */
  get #epoch(): string | undefined {
    const { core } = this.#options;
    return core.lastIndex === 0 ? this.#adoptedEpoch : (core.configuration.epoch ?? "");
  }

  start(damage: StorageDamage | undefined): void {
    this.#requiredEpoch = damage?.epoch;
    this.#replacedBy = damage?.replacedBy;
    if (this.#replacedBy !== undefined) this.#options.step({ kind: "forgot" });
    else if (damage !== undefined) this.#reportLoss(damage.description);
    else if (this.#options.core.needsAdmission) this.#reportLoss(ROLLBACK_REASON);
  }

  followEpoch(epoch: string): void {
    if (this.#requiredEpoch !== epoch) this.#request = undefined;
    this.#requiredEpoch = epoch;
    this.#replacedBy = undefined;
  }

  /** Keeps this server out of elections and replication until a leader admits it again. */
  #reportLoss(reason: string): void {
    this.#options.log.error(
      "This server cannot trust its data, and waits for a majority of the others to refill it",
      { reason },
    );
    this.#lossReason = reason;
    this.#request = undefined;
    this.#options.step({ kind: "forgot" });
  }

  send(to: NodeId, message: RaftMessage | GateMessage | ProbeMessage, address?: string): void {
    const { core, transport } = this.#options;
    if (this.isPaused) return;
    if (this.#lastSent?.message !== message) {
      const epoch = this.#epoch ?? "";
      const wire =
        message.kind === "vote-request"
          ? { ...message, epoch, isFirstElection: core.isAtEpochStart }
          : Object.assign({ epoch }, message);
      this.#lastSent = { message, wire };
    }
    const known = findServer(core.configuration, to)?.address;
    transport.send(to, known ?? address ?? "", this.#lastSent.wire);
  }

  /** Returns the message if this server may process it. */
  filter(from: NodeId, message: WireMessage): RaftMessage | ProbeMessage | undefined {
    const { core } = this.#options;
    if (this.isPaused || this.#replacedBy !== undefined) return undefined;
    const isVote = message.kind === "vote-request" || message.kind === "vote-response";
    if (isVote && this.#options.holdsElections()) return undefined;
    const epoch = message.epoch ?? "";
    // A server that has promised nothing answers each message in the epoch of its sender.
    if (core.term === 0 || this.#adoptedEpoch === undefined)
      this.#adoptedEpoch = this.#requiredEpoch ?? epoch;
    if (epoch !== this.#epoch) return this.#refuse(from, message);
    switch (message.kind) {
      case "wrong-epoch":
        return undefined;
      case "admission-request":
        return this.#admit(from, message.nonce);
      case "admission":
        return this.#acceptAdmission(from, message);
      default:
        if (contradictsCommittedEntry(core, message, this.#options.storedCommitIndex))
          return void this.#options.onReplaced("divergence");
        if (this.#showsRollback(message)) this.#reportLoss(ROLLBACK_REASON);
        return this.#mayProcess(message) ? message : this.#requestAdmission(from, message);
    }
  }

  #refuse(from: NodeId, { kind, epoch = "" }: WireMessage): undefined {
    const { core, onReplaced } = this.#options;
    // A server in term 0 serves nothing, and waits for `followEpoch`.
    if (isEpochReplacedBy(this.#epoch ?? "", epoch))
      return core.term === 0 ? undefined : void onReplaced("recovery");
    this.#warnOnce("Refusing a server whose log belongs to another epoch", from);
    if (kind === "heartbeat" || kind === "vote-request")
      this.send(from, { kind: "wrong-epoch", term: core.term });
    return undefined;
  }

  /** A leader announces a commit only up to the index that this server has acknowledged. */
  #showsRollback(message: WireMessage): boolean {
    const { core } = this.#options;
    if (message.kind !== "heartbeat" && message.kind !== "commit") return false;
    return message.commit > core.lastIndex && !core.isRecovering;
  }

  #mayProcess(message: WireMessage): boolean {
    const { core } = this.#options;
    // The rejection of an outdated heartbeat makes its leader catch up with this server's term.
    if (core.needsAdmission) return message.kind === "heartbeat" && message.term < core.term;
    if (core.term > 0) return true;
    // A forced election follows a leader's handoff, so it is not the first, whatever its log.
    return message.kind === "vote-request" && message.isFirstElection === true && !message.force;
  }

  #requestAdmission(from: NodeId, { kind }: WireMessage): undefined {
    const { core, random } = this.#options;
    if (kind === "vote-request")
      this.#warnOnce("Not voting, because this server may have lost entries", from);
    if (kind !== "heartbeat") return undefined;
    this.#request ??= { nonce: Buffer.from(random.bytes(8)).toString("hex") };
    this.send(from, { kind: "admission-request", term: core.term, ...this.#request });
    return undefined;
  }

  /** Appends a floor for a new request, and grants a repeated one if its floor is committed. */
  #admit(id: NodeId, nonce: string): undefined {
    const { core, step } = this.#options;
    const { term, role, commitIndex, configuration } = core;
    if (role !== "leader") return undefined;
    const floor = this.#floors.get(id);
    if (floor?.nonce === nonce && floor.term === term) {
      if (floor.index <= commitIndex) this.send(id, { kind: "admission", ...floor });
      return undefined;
    }
    for (const known of this.#floors.keys())
      if (findServer(configuration, known) === undefined) this.#floors.delete(known);
    step({ kind: "admit", id }, (index) => this.#floors.set(id, { nonce, term, index }));
    return undefined;
  }

  #acceptAdmission(
    leader: NodeId,
    { nonce, term, index }: GateMessage & { readonly kind: "admission" },
  ): undefined {
    const { core, step, onReadmitted } = this.#options;
    if (nonce !== this.#request?.nonce || term < core.term) return undefined;
    const reason = this.#lossReason;
    this.#request = undefined;
    this.#lossReason = undefined;
    step({ kind: "admitted", leader, floor: { term, index } });
    if (reason !== undefined) onReadmitted(reason);
    return undefined;
  }

  #warnOnce(text: string, peer: NodeId): undefined {
    const key = `${text} ${peer}`;
    if (this.#warnings.has(key)) {
      this.#options.log.debug(text, { peer }, { isEvidence: true });
      return undefined;
    }
    if (this.#warnings.size >= MAX_REMEMBERED_WARNINGS) this.#warnings.clear();
    this.#warnings.add(key);
    this.#options.log.warn(text, { peer });
    return undefined;
  }
}
