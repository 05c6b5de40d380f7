import { asNodeId, type NodeId } from "../../lib/util/ids.ts";
import { MAX_ADDRESS_BOOK_ENTRIES } from "./limits.ts";

/**
 * The ways in which a server's address can be learned, in increasing order of precedence. A
 * `hearsay` address was relayed by another server, and a `member` address came from gossip.
 */
export type AddressSource = "configured" | "hearsay" | "member" | "announced";

type AddressesBySource = Partial<Record<AddressSource, string>>;

/**
 * Maps server IDs to RPC addresses. Identity is separate from address, so a cluster can reconnect
 * after all of its addresses change: each server announces its address in the handshake and relays
 * the announcements it has received.
 */
export class AddressBook {
  readonly #known = new Map<NodeId, AddressesBySource>();

  /** Records an address. Empty addresses are ignored. */
  record(id: NodeId, address: string, source: AddressSource): void {
    if (address === "") return;
    let entry = this.#known.get(id);
    if (entry === undefined) {
      if (this.#known.size >= MAX_ADDRESS_BOOK_ENTRIES) return;
      entry = {};
      this.#known.set(id, entry);
    }
    entry[source] = address;
  }

  /** Returns the distinct addresses to try, best first. */
  addresses(id: NodeId): readonly string[] {
    const entry = this.#known.get(id);
    return [
      ...new Set([entry?.announced, entry?.member, entry?.hearsay, entry?.configured]),
    ].filter((address) => address !== undefined);
  }

  /** Reports whether any server has an address on the same host as `remote`, an `ip:port`. */
  hasServerAt(remote: string): boolean {
    const host = remote.slice(0, remote.lastIndexOf(":") + 1);
    for (const entry of this.#known.values())
      if (Object.values(entry).some((address) => address.startsWith(host))) return true;
    return false;
  }

  announced(id: NodeId): string | undefined {
    return this.#known.get(id)?.announced;
  }

  /**
   * Reports whether the server is known from the local configuration, the Raft configuration or
   * gossip.
   */
  configured(id: NodeId): boolean {
    const entry = this.#known.get(id);
    return entry?.configured !== undefined || entry?.member !== undefined;
  }

  forget(id: NodeId): void {
    this.#known.delete(id);
  }

  /** Returns the IDs and addresses that servers announced directly, for relaying to others. */
  listAnnounced(): readonly (readonly [string, string])[] {
    const entries: (readonly [string, string])[] = [];
    for (const [id, entry] of this.#known)
      if (entry.announced !== undefined) entries.push([id, entry.announced]);
    return entries;
  }

  /**
   * Records the addresses relayed by another server and returns their IDs. Malformed entries are
   * ignored.
   */
  mergeRelayed(entries: unknown): readonly NodeId[] {
    const ids: NodeId[] = [];
    if (!Array.isArray(entries)) return ids;
    for (const entry of (entries as readonly unknown[]).slice(0, MAX_ADDRESS_BOOK_ENTRIES)) {
      if (!Array.isArray(entry)) continue;
      const [id, address] = entry as readonly unknown[];
      if (typeof id !== "string" || id === "" || typeof address !== "string") continue;
      this.record(asNodeId(id), address, "hearsay");
      ids.push(asNodeId(id));
    }
    return ids;
  }
}
