import type { RaftEvent, RaftMessage, WireMessage } from "../../src/cluster/raft/core/index.ts";
import { PeerGate } from "../../src/cluster/raft/peer-gate.ts";
import type { RandomSource } from "../../src/lib/platform/index.ts";
import type { LogIndex, NodeId } from "../../src/lib/util/ids.ts";
import { createWarningLog } from "../support/warning-log.ts";
import {
  type Disk,
  emptyDisk,
  id,
  Server,
  type Settings,
} from "../unit/cluster/raft/core/server.ts";
import { type Envelope, type Recorder, viewCore } from "./recorder.ts";
import { toConfig, toPosition } from "./values.ts";

type Outgoing = { readonly to: NodeId; readonly message: RaftMessage }[];

/** What all servers of a trace share. */
export interface Surroundings {
  readonly recorder: Recorder;
  readonly random: RandomSource;
  readonly settings: Settings;
  readonly post: (envelope: Envelope) => void;
}

/**
 * The real core behind the real `PeerGate`, on the disk of the core's unit tests. It sends its
 * messages itself, and records all that it does.
 */
export class TracedServer extends Server {
  /** The results of the snapshot store, which reach the core later, as they do in the driver. */
  readonly results: RaftEvent[] = [];
  readonly #surroundings: Surroundings;
  #gate: PeerGate;
  #cause: Envelope | undefined;
  #isStepping = false;
  /** Storage reports damage at each start, until a write has replaced the files. */
  #isDamaged = false;

  constructor(name: string, disk: Disk, surroundings: Surroundings) {
    super(name, disk, surroundings.settings);
    this.#surroundings = surroundings;
    this.#gate = this.#start();
  }

  override step(event: RaftEvent): Outgoing {
    if (this.#isStepping) this.results.push(event);
    else this.#stepAndRecord(event);
    return [];
  }

  receive(envelope: Envelope): void {
    const from = id(envelope.from);
    this.#cause = envelope;
    const message = this.#gate.filter(from, envelope.message);
    if (message !== undefined && message.kind !== "probe" && message.kind !== "probe-ok")
      this.step({ kind: "receive", from, message });
    this.#cause = undefined;
  }

  /** Completes the oldest write or compaction. */
  completeWrite(): void {
    const { recorder } = this.#surroundings;
    const [write] = this.writes;
    if (write === undefined) return;
    if (write.kind === "persist") {
      recorder.add("sync", this.name);
      this.#isDamaged = false;
    }
    this.#transmit(this.sync());
    recorder.compareDisk(this.name, this.disk);
  }

  saveSnapshot(): void {
    if (this.applied <= (this.disk.snapshot?.meta.index ?? 0)) return;
    const saved = this.snapshot();
    if (saved?.kind !== "snapshot-saved") return;
    const config = toConfig(saved.meta.configuration);
    this.#surroundings.recorder.add("takeSnapshot", this.name, toPosition(saved.meta), config);
    this.results.push(saved);
  }

  restart(): void {
    if (this.#isDamaged) return this.loseDisk({ isDamaged: true });
    this.#surroundings.recorder.add("restart", this.name);
    this.#reopen();
  }

  /** Restarts with empty storage, which reports damage or looks like that of a new server. */
  loseDisk({ isDamaged }: { readonly isDamaged: boolean }): void {
    this.#surroundings.recorder.add("loseDisk", this.name);
    this.disk = emptyDisk();
    this.#isDamaged = isDamaged;
    this.#reopen();
  }

  /** Asks for admission and keeps the log, as after the detection of an old copy of the disk. */
  distrustDisk(): void {
    this.#gate.start({ description: "an old copy", epoch: undefined });
  }

  #reopen(): void {
    this.crash();
    this.results.length = 0;
    this.#surroundings.recorder.compareMemory(this.name, this.core);
    this.#start();
  }

  #start(): PeerGate {
    const { recorder, random, post } = this.#surroundings;
    const send = (to: NodeId, _address: string, message: unknown): void => {
      const envelope = { from: this.name, to, message: message as WireMessage };
      recorder.recordGateMessage(envelope);
      post(envelope);
    };
    this.#gate = new PeerGate({
      core: this.core,
      storedCommitIndex: 0,
      transport: { send, receive: () => {} },
      random,
      log: createWarningLog(),
      step: (event, onAccepted) => this.#stepAndRecord(event, onAccepted),
      holdsElections: () => false,
      onReplaced: (cause) => {
        throw new Error(`Server ${this.name} considers itself replaced: ${cause}`);
      },
      onReadmitted: () => {},
    });
    this.step({ kind: "start" });
    this.#gate.start(this.#isDamaged ? { description: "damage", epoch: undefined } : undefined);
    return this.#gate;
  }

  #stepAndRecord(event: RaftEvent, onAccepted?: (index: LogIndex) => void): void {
    const { name, core } = this;
    const before = viewCore(core);
    this.effects = [];
    this.#isStepping = true;
    const outgoing = super.step(event);
    this.#isStepping = false;
    const { effects } = this;
    const cause = this.#cause;
    this.#surroundings.recorder.recordStep({ id: name, core, before, event, effects, cause });
    for (const effect of effects) if (effect.kind === "accepted") onAccepted?.(effect.last);
    this.#transmit(outgoing);
  }

  #transmit(outgoing: Outgoing): void {
    for (const { to, message } of outgoing) {
      this.#surroundings.recorder.recordResponse(this.name, to, message);
      if (message.kind === "append") this.#maybeSendPart(to, message);
      this.#gate.send(to, message);
    }
  }

  /**
   * Sometimes sends the beginning of an append ahead of it. The core splits appends only at a size
   * that traces do not reach, so a follower would never see one that ends within its log.
   */
  #maybeSendPart(to: NodeId, append: RaftMessage & { readonly kind: "append" }): void {
    const { random, recorder } = this.#surroundings;
    if (this.core.role !== "leader" || random.int(10) > 0) return;
    const entries = append.entries.slice(0, random.int(append.entries.length));
    const message = { ...append, entries };
    recorder.recordEffect(this.name, { kind: "send", to, message, when: "now" });
    this.#gate.send(to, message);
  }
}
