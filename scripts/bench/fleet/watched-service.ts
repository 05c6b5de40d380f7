import { WATCHED_SERVICE } from "./names.ts";
import type { FleetServers } from "./servers.ts";

const INSTANCES_PER_TRANSACTION = 20;

/** Registers and changes the large service. Each instance has a node and a check of its own. */
export class WatchedService {
  readonly size: number;
  readonly #servers: FleetServers;
  /** For each node, how often its instance has been replaced. */
  readonly #releases: number[];
  #changes = 0;

  constructor(servers: FleetServers, size: number) {
    this.#servers = servers;
    this.size = size;
    this.#releases = new Array<number>(size).fill(0);
  }

  async register(): Promise<void> {
    for (let first = 0; first < this.size; first += INSTANCES_PER_TRANSACTION) {
      const length = Math.min(INSTANCES_PER_TRANSACTION, this.size - first);
      const slots = Array.from({ length }, (_, at) => first + at);
      await this.#apply(slots.flatMap((slot) => [setNode(slot), ...this.#setInstance(slot)]));
    }
  }

  /** Changes the port of one instance, and returns the index of that write. */
  async changeOne(): Promise<number> {
    this.#changes += 1;
    // A prime stride spreads the changes over the list.
    const slot = (this.#changes * 769) % this.size;
    const { Results } = await this.#apply([this.#setService(slot, 10_000 + this.#changes)]);
    const index = Results[0]?.Service?.ModifyIndex;
    if (index === undefined) throw new Error("The transaction returned no instance");
    return index;
  }

  /** Registers a new instance on a node, and then deregisters the old one in a second write. */
  async replace(slot: number): Promise<void> {
    const previous = { ID: this.#getId(slot), Service: WATCHED_SERVICE };
    this.#releases[slot] = (this.#releases[slot] ?? 0) + 1;
    await this.#apply(this.#setInstance(slot));
    await this.#apply([{ Service: { Verb: "delete", Node: getNode(slot), Service: previous } }]);
  }

  #getId(slot: number): string {
    return `${WATCHED_SERVICE}-${slot}-${this.#releases[slot]}`;
  }

  #setService(slot: number, port: number): object {
    const Service = {
      ID: this.#getId(slot),
      Service: WATCHED_SERVICE,
      Port: port,
      Tags: ["http", "production"],
      Meta: { release: String(this.#releases[slot]) },
    };
    return { Service: { Verb: "set", Node: getNode(slot), Service } };
  }

  #setInstance(slot: number): readonly object[] {
    const id = this.#getId(slot);
    const Check = {
      Node: getNode(slot),
      CheckID: `service:${id}`,
      Name: "Ready",
      ServiceID: id,
      Status: "passing",
      Output: "HTTP GET /health: 200 OK",
    };
    return [this.#setService(slot, 8080), { Check: { Verb: "set", Check } }];
  }

  async #apply(operations: readonly object[]): Promise<TransactionJson> {
    return (await this.#servers.request("PUT", "/v1/txn", operations)) as TransactionJson;
  }
}

interface TransactionJson {
  readonly Results: readonly { readonly Service?: { readonly ModifyIndex: number } }[];
}

function getNode(slot: number): string {
  return `host-${slot}`;
}

function setNode(slot: number): object {
  const Node = { Node: getNode(slot), Address: `10.1.${slot >> 8}.${slot & 255}` };
  return { Node: { Verb: "set", Node } };
}
