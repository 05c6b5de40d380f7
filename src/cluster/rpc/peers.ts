import { getBackoffMs } from "../../lib/util/async/backoff.ts";
import {
  getErrorMessage,
  KEY_MISMATCH_DETAIL,
  KvorumError,
  UNTRUSTED_SERVER_DETAIL,
} from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import { AddressBook } from "./address-book.ts";
import type { RpcConnection } from "./connection.ts";
import type { HelloMessage } from "./hello.ts";
import * as limits from "./limits.ts";

/** Tracks the addresses of and connections to the other servers of this cluster. */
export class PeerRegistry {
  readonly addressBook = new AddressBook();
  readonly #self: NodeId;
  readonly #host: PeerDependencies;
  readonly #peers = new Map<NodeId, Peer>();

  constructor(self: NodeId, host: Omit<PeerDependencies, "addresses">) {
    this.#self = self;
    this.#host = { ...host, addresses: (id) => this.addressBook.addresses(id) };
  }

  find(id: NodeId): Peer | undefined {
    return this.#peers.get(id);
  }

  /** Records a server's address from the Raft configuration and returns its peer. */
  configured(id: NodeId, address: string): Peer {
    this.addressBook.record(id, address, "configured");
    return this.#getOrCreatePeer(id);
  }

  /** Records a server's address from gossip, and redials immediately if it is new. */
  located(id: NodeId, address: string): void {
    const known = this.addressBook.addresses(id).includes(address);
    this.addressBook.record(id, address, "member");
    if (!known) this.#peers.get(id)?.redialNow();
  }

  /** Records the addresses relayed by another server. */
  handleRelayedAddresses(entries: unknown): void {
    for (const id of this.addressBook.mergeRelayed(entries))
      if (id !== this.#self) this.#peers.get(id)?.redialNow();
  }

  /**
   * Registers a connection with the server at its other end. Returns true if that server announced
   * an address for the first time or announced a different address.
   */
  attach(link: RpcConnection, { id, address }: HelloMessage): boolean {
    const moved = this.addressBook.announced(id) !== address;
    this.addressBook.record(id, address, "announced");
    this.#getOrCreatePeer(id).attach(link);
    return moved;
  }

  detach(link: RpcConnection, id: NodeId): void {
    const peer = this.#peers.get(id);
    peer?.detach(link);
    // Forget a disconnected peer that is not a known member of this cluster.
    if (peer?.link !== undefined || this.addressBook.configured(id)) return;
    peer?.close();
    this.#peers.delete(id);
    this.addressBook.forget(id);
  }

  close(): void {
    for (const peer of this.#peers.values()) peer.close();
  }

  #getOrCreatePeer(id: NodeId): Peer {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      peer = new Peer(id, this.#host);
      this.#peers.set(id, peer);
    }
    return peer;
  }
}

/** The services that a peer needs from the RPC layer. */
interface PeerDependencies {
  addresses(id: NodeId): readonly string[];
  /** Resolves when the handshake has completed. */
  dial(address: string): Promise<RpcConnection>;
  after(ms: number, run: () => void): Disposable;
  /** Returns a random integer from 0 to `below` - 1. */
  random(below: number): number;
  unreachable(id: NodeId): void;
  dropped(): void;
}

/** Manages the connections to one other server, and dials it on demand. */
class Peer {
  readonly id: NodeId;
  readonly #host: PeerDependencies;
  readonly #links: RpcConnection[] = [];
  #queue: Uint8Array[] = [];
  #waiting: {
    readonly resolve: (link: RpcConnection) => void;
    readonly reject: (error: KvorumError) => void;
  }[] = [];
  #dialing = false;
  #backoff: Disposable | undefined;
  #failures = 0;
  #attempt = 0;
  #lastError: string | undefined;
  #hasDiskFailed = false;
  /** Why the last dial failed, as a `KvorumError.detail` such as `KEY_MISMATCH_DETAIL`. */
  #failureDetail: string | undefined;
  #closed = false;

  constructor(id: NodeId, host: PeerDependencies) {
    this.id = id;
    this.#host = host;
  }

  /**
   * The connection in use. The oldest open one is preferred, because messages are ordered only
   * within a connection.
   */
  get link(): RpcConnection | undefined {
    return this.#links.find((link) => link.usable) ?? this.#links.find((link) => !link.closed);
  }

  /** Why the last dial failed, unless there has been a connection since. */
  get lastError(): string | undefined {
    if (this.#lastError === undefined || !this.#hasDiskFailed) return this.#lastError;
    return `it stopped because its disk failed or was full (${this.#lastError})`;
  }

  /** Whether the last dial failed because the two servers have different gossip keys. */
  get hasOtherKey(): boolean {
    return this.#lastError !== undefined && this.#failureDetail === KEY_MISMATCH_DETAIL;
  }

  /** Whether the last dial failed because this server refused the other's certificate. */
  get isUntrusted(): boolean {
    return this.#lastError !== undefined && this.#failureDetail === UNTRUSTED_SERVER_DETAIL;
  }

  attach(link: RpcConnection): void {
    this.#lastError = undefined;
    this.#failureDetail = undefined;
    this.#hasDiskFailed = false;
    this.#links.push(link);
    this.#failures = 0;
    this.#backoff?.[Symbol.dispose]();
    this.#backoff = undefined;
    for (const message of this.#queue) link.sendRaft(message);
    this.#queue = [];
    for (const waiter of this.#waiting.splice(0)) waiter.resolve(link);
  }

  /** Removes a closed connection. If it was the last one, reports the peer as unreachable. */
  detach(link: RpcConnection): void {
    this.#hasDiskFailed ||= link.hasPeerDiskFailed;
    const at = this.#links.indexOf(link);
    if (at < 0) return;
    this.#links.splice(at, 1);
    if (this.#links.length === 0 && !this.#closed) this.#host.unreachable(this.id);
  }

  send(message: Uint8Array): void {
    const link = this.link;
    if (link !== undefined) {
      if (link.sendRaft(message)) return;
      this.#host.dropped();
      this.#host.unreachable(this.id);
      return;
    }
    this.#dial();
    if (this.#dialing && this.#queue.length < limits.MAX_RAFT_MESSAGES_WHILE_DIALING)
      this.#queue.push(message);
    else this.#host.dropped();
  }

  /**
   * Returns a connection, dialing if necessary. Rejects with code `unavailable` if the dial fails,
   * or immediately during backoff.
   */
  connected(): Promise<RpcConnection> {
    const link = this.link;
    if (link !== undefined) return Promise.resolve(link);
    this.#dial();
    if (!this.#dialing) return Promise.reject(this.#unavailable());
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  /** Cancels the backoff and dials immediately. Called when a new address is learned. */
  redialNow(): void {
    this.#backoff?.[Symbol.dispose]();
    this.#backoff = undefined;
    if (this.link === undefined) this.#dial();
  }

  close(): void {
    this.#closed = true;
    this.#backoff?.[Symbol.dispose]();
    this.#queue = [];
    for (const waiter of this.#waiting.splice(0))
      waiter.reject(new KvorumError("unavailable", "Server is closing"));
    for (const link of [...this.#links])
      link.fail(new KvorumError("unavailable", "Server is closing"));
  }

  #dial(): void {
    if (this.#dialing || this.#backoff !== undefined || this.#closed) return;
    const addresses = this.#host.addresses(this.id);
    const address = addresses[this.#attempt % Math.max(1, addresses.length)];
    if (address === undefined) return;
    this.#attempt++;
    this.#dialing = true;
    this.#host.dial(address).then(
      (link) => {
        this.#dialing = false;
        this.#failureDetail = undefined;
        // Count the dial as failed if a different server now has this address.
        if (link.hello?.id === this.id) this.#failures = 0;
        else this.#failed(`${address} belongs to another server now`);
      },
      (error: unknown) => {
        this.#dialing = false;
        const cause = error instanceof KvorumError ? error.cause : undefined;
        this.#failureDetail = cause instanceof KvorumError ? cause.detail : undefined;
        this.#failed(getErrorMessage(error));
      },
    );
  }

  #failed(reason: string): void {
    if (this.#closed || this.link !== undefined) return;
    this.#lastError = reason;
    this.#queue = [];
    const wait = getBackoffMs(
      this.#failures++,
      limits.MIN_DIAL_BACKOFF_MS,
      limits.MAX_DIAL_BACKOFF_MS,
    );
    this.#backoff = this.#host.after(wait + this.#host.random(Math.ceil(wait / 2)), () => {
      this.#backoff = undefined;
    });
    for (const waiter of this.#waiting.splice(0)) waiter.reject(this.#unavailable());
    this.#host.unreachable(this.id);
  }

  #unavailable(): KvorumError {
    return new KvorumError(
      "unavailable",
      `Cannot reach server "${this.id}": ${this.#lastError ?? "not tried yet"}`,
    );
  }
}
