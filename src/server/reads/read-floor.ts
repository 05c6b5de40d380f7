import {
  type MethodName,
  type ReadMeta,
  type ReadOptions,
  RPC_METHODS,
  type StreamPosition,
} from "../../model/index.ts";
import { isUnknownIndexError } from "./bare-index.ts";

/** The oldest state that may serve a read. */
type Floor = StreamPosition;

/** An agent's floors by group of data. The keys for other datacenters start with their name. */
export type ReadFloors = Map<string, Floor>;

const NO_FLOOR: Floor = { index: 0, epoch: undefined };

/**
 * Makes an agent's reads monotonic. It remembers the epoch and the highest index of the results
 * that the agent has received, and requires the server of each later read to have reached them.
 * Each group of data has its own floor, so that a server that lacks the latest key can serve DNS.
 */
export class ReadFloor {
  readonly #datacenter: string;
  readonly #floors: ReadFloors;

  constructor(datacenter: string, floors: ReadFloors = new Map()) {
    this.#floors = floors;
    this.#datacenter = datacenter;
  }

  /** Returns the index that a server of this datacenter must have applied to serve the method. */
  get(method: MethodName): number {
    return this.#floors.get(RPC_METHODS[method].readFloor ?? "")?.index ?? 0;
  }

  /** Returns the floor of a group of this datacenter's data. */
  getPosition(group: string): Floor {
    return this.#floors.get(group) ?? NO_FLOOR;
  }

  /** Raises a group's floor to the position that a call returns, as if a read had shown it. */
  async raise(group: string, fetchPosition: () => Promise<Floor>): Promise<void> {
    const sent = this.getPosition(group);
    this.#record(group, sent, await fetchPosition());
  }

  /** Makes a remote call with `send`. A read carries the floor, and its result raises the floor. */
  call<Request extends object, Response>(
    method: MethodName,
    request: Request,
    send: (request: Request) => Promise<Response>,
  ): Promise<Response> {
    const group = RPC_METHODS[method].readFloor;
    if (group === undefined) return send(request);
    const { options } = request as { readonly options: ReadOptions };
    const { datacenter } = options;
    const isLocal = datacenter === "" || datacenter === this.#datacenter;
    const key = isLocal ? group : `${datacenter} ${group}`;
    const floor = this.#floors.get(key) ?? NO_FLOOR;
    return send({ ...request, options: addFloor(options, floor) }).then(
      (response) => {
        this.#record(key, floor, (response as { readonly meta: ReadMeta }).meta);
        return response;
      },
      (error: unknown) => {
        const isOwnFloor = floor.index > (options.minAppliedIndex ?? 0);
        if (!isUnknownIndexError(error) || !isOwnFloor) throw error;
        if (this.#floors.get(key) === floor) this.#floors.delete(key);
        return this.call(method, request, send);
      },
    );
  }

  #record(key: string, sent: Floor, meta: Pick<ReadMeta, "index" | "dataIndex" | "epoch">): void {
    const { epoch, dataIndex: index = meta.index } = meta;
    const floor = this.#floors.get(key) ?? NO_FLOOR;
    // A lower index from another epoch replaces the floor only if the request carried the current
    // floor. Otherwise, it may be a delayed response from the previous epoch.
    if (index <= floor.index && (epoch === floor.epoch || floor !== sent)) return;
    if (epoch === floor.epoch || epoch === undefined || floor.epoch === undefined) {
      this.#floors.set(key, { index: Math.max(index, floor.index), epoch });
      return;
    }
    // Move all groups to the new epoch now. Each would otherwise need a leader for its next read.
    for (const [otherKey, other] of this.#floors)
      if (other.epoch === floor.epoch)
        this.#floors.set(otherKey, { index: Math.min(index, other.index), epoch });
    this.#floors.set(key, { index, epoch });
  }
}

/**
 * Returns options with the higher of their own floor and `floor`. If the higher floor is not from
 * the current epoch, the leader runs a read barrier, which satisfies the lower floor too.
 */
export function addFloor(options: ReadOptions, floor: Floor): ReadOptions {
  const { minAppliedIndex = 0, floorEpoch } = options;
  const higherEpoch = minAppliedIndex > floor.index ? floorEpoch : floor.epoch;
  // Do not add an epoch to a caller's index that has none. The leader could then not refuse the
  // index, and the caller would keep sending it.
  const isBare = minAppliedIndex > 0 && floorEpoch === undefined;
  // A spread that adds a property takes V8's slow path.
  return {
    datacenter: options.datacenter,
    token: options.token,
    consistency: options.consistency,
    maxStaleMs: options.maxStaleMs,
    minIndex: options.minIndex,
    minAppliedIndex: Math.max(minAppliedIndex, floor.index),
    floorEpoch: isBare ? undefined : higherEpoch,
    maxWaitMs: options.maxWaitMs,
    filter: options.filter,
    acceptsPages: options.acceptsPages,
    tracking: options.tracking,
    held: options.held,
  } satisfies Record<keyof ReadOptions, unknown> as ReadOptions;
}

/** Raises the minimum indexes of KV reads and of catalog reads to at least `applied`. */
export function raiseReadFloors(floors: ReadFloors | undefined, applied: Floor): ReadFloors {
  return new Map(
    ["kv", "catalog"].map((group) => {
      const floor = floors?.get(group) ?? applied;
      return [group, floor.index > applied.index ? floor : applied];
    }),
  );
}
