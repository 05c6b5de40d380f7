import type { RaftTransport } from "../../../src/cluster/raft/index.ts";
import type { NodeId } from "../../../src/lib/util/ids.ts";
import type { SimProcess } from "../engine/process.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { Links } from "./links.ts";

interface Endpoint {
  readonly process: SimProcess;
  readonly id: NodeId;
  readonly address: string;
  readonly handler: (from: NodeId, message: unknown) => void;
  readonly unreachable: (id: NodeId) => void;
}

interface Envelope {
  readonly from: Endpoint;
  readonly to: NodeId;
  readonly toAddress: string;
  readonly message: unknown;
}

/**
 * Injects a bug by modifying, duplicating or dropping a message in transit. Returns the messages to
 * deliver, so an empty list drops the message.
 */
export type Tamper = (message: unknown, from: NodeId, to: NodeId) => readonly unknown[];

/**
 * Carries Raft messages as datagrams that can be lost, delayed, duplicated or reordered. This is
 * harsher than the TCP transport used in production.
 */
export class DatagramNet {
  readonly #scheduler: Scheduler;
  readonly #links: Links;
  readonly #endpoints = new Map<string, Endpoint>();
  readonly #lastArrival = new Map<string, number>();
  tamper: Tamper | undefined;

  constructor(scheduler: Scheduler, links: Links) {
    this.#scheduler = scheduler;
    this.#links = links;
  }

  transport(process: SimProcess, id: NodeId, address: string): RaftTransport {
    process.onKill(() => {
      if (this.#endpoints.get(address)?.process === process) this.#endpoints.delete(address);
    });
    return {
      send: (to, toAddress, message) => {
        const from = this.#endpoints.get(address);
        if (from?.process !== process) return;
        for (const one of this.tamper?.(message, id, to) ?? [message])
          this.#send({ from, to, toAddress: toAddress || this.#findAddress(to), message: one });
      },
      receive: (handler, unreachable) =>
        void this.#endpoints.set(address, { process, id, address, handler, unreachable }),
    };
  }

  /**
   * Notifies all reachable peers that `id` is unreachable, as after a crash or connection reset.
   */
  notifyUnreachable(id: NodeId, address: string): void {
    for (const endpoint of this.#endpoints.values()) {
      if (endpoint.id !== id && !this.#links.blocked(address, endpoint.address))
        endpoint.process.schedule(this.#links.latencyMs(), "io", () => endpoint.unreachable(id));
    }
  }

  #findAddress(id: NodeId): string {
    for (const endpoint of this.#endpoints.values())
      if (endpoint.id === id) return endpoint.address;
    return "";
  }

  #send(envelope: Envelope): void {
    const links = this.#links;
    const way = `${envelope.from.address}>${envelope.toAddress}`;
    if (links.blocked(envelope.from.address, envelope.toAddress) || links.shouldDrop()) return;
    const copies = links.shouldDuplicate() ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      let at = this.#scheduler.now + links.latencyMs();
      if (links.shouldReorder()) at += links.latencyMs() * 20;
      else {
        at = Math.max(at, this.#lastArrival.get(way) ?? 0);
        this.#lastArrival.set(way, at);
      }
      this.#scheduler.scheduleGlobal(at - this.#scheduler.now, () => this.#arrive(envelope));
    }
  }

  #arrive(envelope: Envelope): void {
    const { from, to } = envelope;
    const endpoint = this.#endpoints.get(envelope.toAddress);
    if (endpoint === undefined || endpoint.id !== to) {
      if (!this.#links.blocked(envelope.toAddress, from.address))
        from.process.schedule(this.#links.latencyMs(), "io", () => from.unreachable(to));
      return;
    }
    this.#scheduler.note(
      from.process.number,
      () => `${from.id} -> ${to} ${brief(envelope.message)}`,
    );
    endpoint.process.schedule(0, "io", () => endpoint.handler(from.id, envelope.message));
  }
}

function brief(message: unknown): string {
  return JSON.stringify(message, (name, value: unknown) => (name === "data" ? "…" : value)).slice(
    0,
    240,
  );
}
