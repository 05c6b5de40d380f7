import type { NodeId } from "../../lib/util/ids.ts";
import { AddressBook } from "./address-book.ts";
import type { RpcConnection } from "./connection.ts";
import type { HelloMessage } from "./hello.ts";
import { Peer, type PeerDependencies } from "./peer.ts";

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
