import type { NodeId } from "../../lib/util/ids.ts";
import { AddressBook } from "./address-book.ts";
import type { Hello } from "./hello.ts";
import type { Link } from "./link.ts";
import { Peer, type PeerHost } from "./peer.ts";

/** The other servers of this cluster: where they are, and the connection to each. */
export class Peers {
  readonly book = new AddressBook();
  readonly #self: NodeId;
  readonly #host: PeerHost;
  readonly #peers = new Map<NodeId, Peer>();

  constructor(self: NodeId, host: Omit<PeerHost, "addresses">) {
    this.#self = self;
    this.#host = { ...host, addresses: (id) => this.book.addresses(id) };
  }

  find(id: NodeId): Peer | undefined {
    return this.#peers.get(id);
  }

  /** The server that the configuration has at this address. */
  configured(id: NodeId, address: string): Peer {
    this.book.note(id, address, "configured");
    return this.#peer(id);
  }

  /** The pool of members says where a server is. Whoever waits for it tries there at once. */
  located(id: NodeId, address: string): void {
    const known = this.book.addresses(id).includes(address);
    this.book.note(id, address, "member");
    if (!known) this.#peers.get(id)?.nudge();
  }

  /** Other servers say where servers are. */
  heard(entries: unknown): void {
    for (const id of this.book.hear(entries)) if (id !== this.#self) this.#peers.get(id)?.nudge();
  }

  /** @returns whether the server is new or has moved */
  attach(link: Link, { id, address }: Hello): boolean {
    const moved = this.book.announced(id) !== address;
    this.book.note(id, address, "announced");
    this.#peer(id).attach(link);
    return moved;
  }

  detach(link: Link, id: NodeId): void {
    const peer = this.#peers.get(id);
    peer?.detach(link);
    // Whoever came of its own accord and is no server of this cluster leaves nothing behind.
    if (peer?.link !== undefined || this.book.configured(id)) return;
    peer?.close();
    this.#peers.delete(id);
    this.book.forget(id);
  }

  close(): void {
    for (const peer of this.#peers.values()) peer.close();
  }

  #peer(id: NodeId): Peer {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      peer = new Peer(id, this.#host);
      this.#peers.set(id, peer);
    }
    return peer;
  }
}
