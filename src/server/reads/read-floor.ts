import { KvorumError, UNKNOWN_INDEX_DETAIL } from "../../lib/util/errors.ts";
import {
  type MethodName,
  type ReadMeta,
  type ReadOptions,
  RPC_METHODS,
} from "../../model/index.ts";

/**
 * Makes an agent's reads monotonic. It remembers the highest index of the results that the agent
 * has received, and requires the server of each later read to have applied that index. Each group
 * of data has its own floor, so that a server that lacks the latest key can still serve DNS.
 */
export class ReadFloor {
  readonly #datacenter: string;
  /** The floors by group. The keys for other datacenters start with their name. */
  readonly #indexes: Map<string, number>;

  constructor(datacenter: string, indexes: Map<string, number> = new Map()) {
    this.#indexes = indexes;
    this.#datacenter = datacenter;
  }

  /** Returns the index that a server of this datacenter must have applied to serve the method. */
  get(method: MethodName): number {
    return this.#indexes.get(RPC_METHODS[method].readFloor ?? "") ?? 0;
  }

  /** Makes a remote call with `send`. A read carries the floor, and its result raises the floor. */
  call<Request extends object, Response>(
    method: MethodName,
    request: Request,
    send: (request: Request) => Promise<Response>,
  ): Promise<Response> {
    const group = RPC_METHODS[method].readFloor;
    if (group === undefined) return send(request);
    const { options: requested } = request as { readonly options: ReadOptions };
    const { datacenter, minAppliedIndex: callerFloor = 0 } = requested;
    const isLocal = datacenter === "" || datacenter === this.#datacenter;
    const key = isLocal ? group : `${datacenter} ${group}`;
    const floor = this.#indexes.get(key) ?? 0;
    const minAppliedIndex = Math.max(floor, callerFloor);
    // A spread that adds a property takes V8's slow path.
    const options = {
      datacenter,
      token: requested.token,
      consistency: requested.consistency,
      maxStaleMs: requested.maxStaleMs,
      minIndex: requested.minIndex,
      minAppliedIndex,
      maxWaitMs: requested.maxWaitMs,
      filter: requested.filter,
      acceptsPages: requested.acceptsPages,
    } satisfies Record<keyof ReadOptions, unknown>;
    return send({ ...request, options }).then(
      (response) => {
        const { meta } = response as { readonly meta: ReadMeta };
        const index = meta.dataIndex ?? meta.index;
        if (index > (this.#indexes.get(key) ?? 0)) this.#indexes.set(key, index);
        return response;
      },
      (error: unknown) => {
        const isUnknown = error instanceof KvorumError && error.detail === UNKNOWN_INDEX_DETAIL;
        if (!isUnknown || floor <= callerFloor) throw error;
        if (this.#indexes.get(key) === floor) this.#indexes.delete(key);
        return this.call(method, request, send);
      },
    );
  }
}

/** Returns the error with which a leader makes an agent drop a floor from a previous cluster. */
export function createUnknownIndexError(index: number): KvorumError {
  const message = `Index ${index} is ahead of the leader: the cluster was rebuilt or recovered`;
  return new KvorumError("conflict", message, { detail: UNKNOWN_INDEX_DETAIL });
}
