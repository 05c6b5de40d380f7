import type { PersistEffect, RaftEffect } from "../../../../../src/cluster/raft/core/effects.ts";
import type { RaftEvent } from "../../../../../src/cluster/raft/core/events.ts";
import {
  DEFAULT_TIMING,
  RaftCore,
  type RaftTiming,
} from "../../../../../src/cluster/raft/core/index.ts";
import { buildRaftConfiguration } from "../../../../../src/cluster/raft/core/membership.ts";
import type { RaftMessage } from "../../../../../src/cluster/raft/core/messages.ts";
import { dropEntriesIfSnapshotConflicts } from "../../../../../src/cluster/raft/core/state.ts";
import type {
  HardState,
  RaftConfiguration,
  RaftConfigurationServer,
  RaftLogEntry,
  SnapshotMeta,
} from "../../../../../src/cluster/raft/core/types.ts";
import { asLogIndex, asNodeId, asTerm, type NodeId } from "../../../../../src/lib/util/ids.ts";

export const id = (name: string): NodeId => asNodeId(name);
export const text = (value: string): Uint8Array => Buffer.from(value);

export function server(
  name: string,
  suffrage: "voter" | "learner" = "voter",
): RaftConfigurationServer {
  return { id: id(name), address: `${name}:8300`, suffrage, name };
}

export function voters(...names: string[]): RaftConfiguration {
  return buildRaftConfiguration(names.map((name) => server(name)));
}

/** The state that survives a crash. */
export interface Disk {
  hardState: HardState;
  snapshot: { meta: SnapshotMeta; sizeBytes: number; content: readonly string[] } | undefined;
  entries: RaftLogEntry[];
}

export function emptyDisk(): Disk {
  return { hardState: { term: asTerm(0), votedFor: undefined }, snapshot: undefined, entries: [] };
}

/** Builds a disk that was bootstrapped with this configuration. */
export function bootstrapped(configuration: RaftConfiguration): Disk {
  const entry: RaftLogEntry = {
    kind: "config",
    term: asTerm(1),
    index: asLogIndex(1),
    configuration,
  };
  return {
    hardState: { term: asTerm(1), votedFor: undefined },
    snapshot: undefined,
    entries: [entry],
  };
}

export interface Settings {
  readonly timing?: RaftTiming;
  readonly tail?: { readonly entries: number; readonly bytes: number };
  /**
   * Random source for election timeouts. The default always returns 0, so that timing is
   * predictable.
   */
  readonly random?: (name: string, below: number) => number;
}

/** A test server: a Raft core, a fake disk and a state machine that records commands. */
export class Server {
  readonly name: string;
  readonly settings: Settings;
  disk: Disk;
  core: RaftCore;
  applied = 0;
  content: string[] = [];
  /** Effects emitted so far. */
  effects: RaftEffect[] = [];
  onEffect: (effect: RaftEffect) => void = () => {};
  /** Pending disk operations, in order. */
  readonly writes: (PersistEffect | (RaftEffect & { readonly kind: "compact" }))[] = [];
  /** Messages waiting for a write to complete. */
  held: { readonly after: number; readonly to: NodeId; readonly message: RaftMessage }[] = [];
  incoming: { meta: SnapshotMeta; bytes: Buffer[] } | undefined;
  lastSequence = 0;
  /** The snapshot that is being sent. It remains readable even after a newer snapshot is saved. */
  #reading: Disk["snapshot"];

  constructor(name: string, disk: Disk, settings: Settings) {
    this.name = name;
    this.disk = disk;
    this.settings = settings;
    this.core = this.#open();
    this.#restoreContent();
  }

  /** Restarts the server, discarding unsynced state. */
  crash(): void {
    this.writes.length = 0;
    this.held = [];
    this.incoming = undefined;
    this.#reading = undefined;
    this.core = this.#open();
    this.#restoreContent();
  }

  #restoreContent(): void {
    this.content = [...(this.disk.snapshot?.content ?? [])];
    this.applied = this.disk.snapshot?.meta.index ?? 0;
  }

  #open(): RaftCore {
    const {
      timing = DEFAULT_TIMING,
      tail = { entries: 10, bytes: 1e6 },
      random = () => 0,
    } = this.settings;
    this.disk.entries = [
      ...dropEntriesIfSnapshotConflicts(this.disk.entries, this.disk.snapshot?.meta),
    ];
    const { hardState, snapshot, entries } = this.disk;
    return new RaftCore({
      id: id(this.name),
      timing,
      tail,
      random: (below) => random(this.name, below),
      stored: { hardState, snapshot, entries: [...entries] },
    });
  }

  /** Steps the core and returns the messages that can be sent now. */
  step(event: RaftEvent): { readonly to: NodeId; readonly message: RaftMessage }[] {
    const out: { readonly to: NodeId; readonly message: RaftMessage }[] = [];
    const later: RaftEvent[] = [];
    for (const effect of this.core.step(event)) {
      this.effects.push(effect);
      this.onEffect(effect);
      this.#perform(effect, out, later);
    }
    for (const next of later) out.push(...this.step(next));
    return out;
  }

  #perform(
    effect: RaftEffect,
    out: { to: NodeId; message: RaftMessage }[],
    later: RaftEvent[],
  ): void {
    switch (effect.kind) {
      case "persist":
        this.lastSequence = effect.sequence;
        this.writes.push(effect);
        break;
      case "send":
        if (effect.when === "now" || !this.writes.some((write) => write.kind === "persist"))
          out.push(effect);
        else this.held.push({ after: this.lastSequence, to: effect.to, message: effect.message });
        break;
      case "apply":
        this.apply(effect.upTo);
        break;
      case "compact":
        this.writes.push(effect);
        break;
      case "send-chunk": {
        const { to, term, meta, sizeBytes, offset, length } = effect;
        if (this.disk.snapshot?.meta.index === meta.index) this.#reading = this.disk.snapshot;
        const snapshot = this.#reading;
        if (snapshot?.meta.index !== meta.index)
          later.push({ kind: "snapshot-missing", to, index: meta.index });
        else {
          const data = Buffer.from(JSON.stringify(snapshot.content)).subarray(
            offset,
            offset + length,
          );
          out.push({ to, message: { kind: "snapshot", term, meta, sizeBytes, offset, data } });
        }
        break;
      }
      case "receive-chunk":
        if (effect.offset === 0) this.incoming = { meta: effect.meta, bytes: [] };
        this.incoming?.bytes.push(Buffer.from(effect.data));
        later.push({
          kind: "chunk-written",
          index: effect.meta.index,
          offset: effect.offset + effect.data.length,
        });
        if (effect.last) later.push(this.#install(effect.meta, effect.sizeBytes));
        break;
      case "role":
      case "configuration":
      case "accepted":
      case "refused":
      case "read-ready":
      case "transfer-failed":
        break; // This effect is only recorded for assertions.
    }
  }

  #install(meta: SnapshotMeta, sizeBytes: number): RaftEvent {
    const content = JSON.parse(Buffer.concat(this.incoming?.bytes ?? []).toString()) as string[];
    this.incoming = undefined;
    this.disk.snapshot = { meta, sizeBytes, content };
    if (this.applied < meta.index) {
      this.content = [...content];
      this.applied = meta.index;
    }
    return { kind: "installed", meta, sizeBytes };
  }

  apply(upTo: number): void {
    while (this.applied < upTo) {
      const entry = this.core.entryAt(this.applied + 1);
      if (entry === undefined)
        throw new Error(`${this.name}: entry ${this.applied + 1} is committed but not there`);
      this.applied++;
      if (entry.kind === "command") this.content.push(Buffer.from(entry.data).toString());
    }
  }

  /**
   * Completes the oldest pending write. Returns the messages that were waiting for that write, plus
   * any new messages that it triggers.
   */
  sync(): { readonly to: NodeId; readonly message: RaftMessage }[] {
    const write = this.writes.shift();
    if (write === undefined) return [];
    const { disk } = this;
    if (write.kind === "compact") {
      disk.entries = disk.entries.filter((entry) => entry.index > write.upTo);
      return [];
    }
    if (write.hardState !== undefined) disk.hardState = write.hardState;
    const { truncateFrom } = write;
    if (truncateFrom !== undefined)
      disk.entries = disk.entries.filter((entry) => entry.index < truncateFrom);
    disk.entries.push(...write.entries);
    const free = this.held.filter((held) => held.after <= write.sequence);
    this.held = this.held.filter((held) => held.after > write.sequence);
    return [...free, ...this.step({ kind: "persisted", sequence: write.sequence })];
  }

  /** Takes a snapshot if all applied entries are synced. */
  snapshot(): RaftEvent | undefined {
    const meta =
      this.applied <= this.core.stableIndex
        ? this.core.snapshotMetaAt(asLogIndex(this.applied))
        : undefined;
    if (meta === undefined) return undefined;
    const content = [...this.content];
    const sizeBytes = Buffer.byteLength(JSON.stringify(content));
    this.disk.snapshot = { meta, sizeBytes, content };
    return { kind: "snapshot-saved", meta, sizeBytes };
  }
}
