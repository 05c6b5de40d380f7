import type { Indexed } from "../../api/client/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { HealthApi, InstanceOptions } from "./apis/catalog.ts";
import type { Metadata, ServiceHealth } from "./apis/types.ts";
import { runCallback } from "./callbacks.ts";
import { waitToRetry } from "./retry.ts";

export interface ResolverOptions
  extends Pick<InstanceOptions, "tags" | "near" | "filter" | "datacenter"> {
  /** Cancels the first query. To stop a resolver, dispose of it. */
  readonly signal?: AbortSignal;
  /** Receives the instances after each change. */
  readonly onChange?: (instances: readonly Instance[]) => void;
}

/** A healthy instance of a service. */
export interface Instance {
  readonly id: string;
  readonly node: string;
  /** The service's address, or else its node's. */
  readonly address: string;
  readonly port: number;
  readonly tags: readonly string[];
  readonly meta: Metadata;
}

/** The healthy instances of a service, kept current until the resolver is disposed of. */
export interface Resolver extends AsyncDisposable {
  /** The last known instances. They remain while the agent is unavailable. */
  readonly instances: readonly Instance[];
  /** Why `instances` may be out of date, or `undefined` if the last query succeeded. */
  readonly error: KvorumError | undefined;
  /** Returns the instances in turn, or `undefined` if there are none. */
  pick(): Instance | undefined;
}

const WAIT_SECONDS = 15;
/** Detects an agent that has stopped responding. It allows for the jitter that servers add. */
const QUERY_TIMEOUT_MS = (WAIT_SECONDS + 5) * 1_000;

/** Starts a resolver. Rejects if the first query fails; later queries are retried. */
export async function resolveService(
  health: HealthApi,
  name: string,
  { signal, onChange, ...selection }: ResolverOptions,
): Promise<Resolver> {
  const query: Query = (index, querySignal) =>
    health.service(name, {
      ...selection,
      passing: true,
      index,
      wait: `${WAIT_SECONDS}s`,
      timeoutMs: QUERY_TIMEOUT_MS,
      signal: querySignal,
    });
  return new WatchingResolver(query, await query(undefined, signal), onChange);
}

type QueryResult = Indexed<readonly ServiceHealth[]>;
type Query = (index: string | undefined, signal: AbortSignal | undefined) => Promise<QueryResult>;

class WatchingResolver implements Resolver {
  instances: readonly Instance[];
  error: KvorumError | undefined;
  readonly #onChange: ResolverOptions["onChange"];
  readonly #stop = new AbortController();
  readonly #watching: Promise<void>;
  #picks = 0;

  constructor(query: Query, first: QueryResult, onChange: ResolverOptions["onChange"]) {
    this.instances = first.value.map(toInstance);
    this.#onChange = onChange;
    this.#watching = this.#watch(query, first.index);
  }

  pick(): Instance | undefined {
    return this.instances[this.#picks++ % this.instances.length];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#watching;
  }

  async #watch(query: Query, firstIndex: string): Promise<void> {
    const { signal } = this.#stop;
    let index: string | undefined = firstIndex;
    while (!signal.aborted) {
      const result: QueryResult | undefined = await query(index, signal).catch((error: unknown) => {
        if (!(error instanceof KvorumError)) throw error;
        if (!signal.aborted) this.error = error;
        return undefined;
      });
      // After a failure, read without an index: a rebuilt cluster starts with lower ones.
      index = result?.index;
      if (result === undefined) await waitToRetry(signal);
      else this.#update(result.value.map(toInstance));
    }
  }

  #update(instances: readonly Instance[]): void {
    this.error = undefined;
    if (JSON.stringify(instances) === JSON.stringify(this.instances)) return;
    this.instances = instances;
    runCallback(this.#onChange, instances);
  }
}

function toInstance({ Node, Service }: ServiceHealth): Instance {
  return {
    id: Service.ID,
    node: Node.Node,
    address: Service.Address || Node.Address,
    port: Service.Port,
    tags: Service.Tags ?? [],
    meta: Service.Meta ?? {},
  };
}
