import { ChangeFeed, type Client, warnOfUnknownFields } from "../../api/client/index.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import type { KvorumError } from "../../lib/util/errors.ts";
import type { InstanceOptions } from "./apis/catalog.ts";
import type { Metadata, ServiceHealth } from "./apis/types.ts";
import { runCallback } from "./callbacks.ts";
import { decodeServiceEvent, type ServiceChange, type ServiceEvent } from "./changes.ts";
import { subscribe } from "./subscription.ts";

export interface ResolverOptions
  extends Pick<InstanceOptions, "tags" | "near" | "filter" | "datacenter"> {
  /** Omits instances with a warning, like `dns_config.only_passing`. */
  readonly onlyPassing?: boolean | undefined;
  /** Allows any server to respond, even without a leader. Defaults to true, as for DNS. */
  readonly stale?: boolean | undefined;
  /** If false, uses blocking queries instead of a change stream. */
  readonly stream?: boolean | undefined;
  /** Cancels the first query. To stop a resolver, dispose of it. */
  readonly signal?: AbortSignal;
  /** Receives the instances after each change. */
  readonly onChange?: (instances: readonly Instance[]) => void;
}

/** An instance of a service that has no critical check. */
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
  /** Why `instances` may be out of date or hidden, or `undefined` if the last query succeeded. */
  readonly error: KvorumError | undefined;
  /**
   * Returns the instances in turn, in proportion to their weights, or `undefined` if there are
   * none. A weight of 0 gets turns only if all instances have it.
   */
  pick(): Instance | undefined;
}

const OPTIONS = [
  "tags",
  "near",
  "filter",
  "datacenter",
  "stale",
  "stream",
  "onlyPassing",
  "signal",
  "onChange",
];

interface Candidate {
  readonly instance: Instance;
  readonly weight: number;
  /** Grows by the weight with each pick, and falls when this instance is picked. */
  credit: number;
}

/** Starts a resolver. Rejects if the first query fails; later queries are retried. */
export async function resolveService(
  client: Client,
  name: string,
  options: ResolverOptions,
): Promise<Resolver> {
  warnOfUnknownFields("A resolver", options, OPTIONS);
  const resolver = new WatchingResolver(options);
  await resolver.connect(client, name);
  return resolver;
}

class WatchingResolver implements Resolver {
  instances: readonly Instance[] = [];
  error: KvorumError | undefined;
  readonly #options: ResolverOptions;
  /** The selected instances by node and ID. It is incomplete during a listing. */
  readonly #selected = new Map<string, Candidate>();
  #candidates = new Map<string, Candidate>();
  #subscription: AsyncDisposable | undefined;

  constructor(options: ResolverOptions) {
    this.#options = options;
  }

  async connect(client: Client, name: string): Promise<void> {
    const { near, filter, datacenter, stale = true, stream, signal } = this.#options;
    const query = { near, filter, dc: datacenter, stale };
    const onError = (error: KvorumError): void => {
      this.error = error;
    };
    const feed = new ChangeFeed(client, { kind: "service", name, query, stream, onError });
    this.#subscription = await subscribe(feed, signal, (event) => {
      if ("index" in event) this.error = feed.denial;
      this.#apply(decodeServiceEvent(event));
    });
  }

  /** Uses smooth weighted round-robin, which spreads an instance's turns evenly. */
  pick(): Instance | undefined {
    let best: Candidate | undefined;
    let totalWeight = 0;
    for (const candidate of this.#candidates.values()) {
      candidate.credit += candidate.weight;
      totalWeight += candidate.weight;
      if (best === undefined || candidate.credit > best.credit) best = candidate;
    }
    if (best !== undefined) best.credit -= totalWeight;
    return best?.instance;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#subscription?.[Symbol.asyncDispose]();
  }

  #apply(event: ServiceEvent): void {
    if (event.type === "reset") this.#selected.clear();
    if (event.type === "list") for (const entry of event.entries) this.#select(entry);
    if (event.type === "change") for (const change of event.changes) this.#applyChange(change);
    if (event.type === "change" || event.type === "synced") this.#publish();
  }

  #applyChange(change: ServiceChange): void {
    if (change.Op === "set") this.#select(change.Entry);
    else this.#selected.delete(buildKey(change.Node, change.ServiceID));
  }

  #select(entry: ServiceHealth): void {
    const key = buildKey(entry.Node.Node, entry.Service.ID);
    const weight = getWeight(entry, this.#options);
    if (weight === undefined) this.#selected.delete(key);
    else this.#selected.set(key, { instance: toInstance(entry), weight, credit: 0 });
  }

  #publish(): void {
    const selected = [...this.#selected];
    if (!this.#options.near) selected.sort(([a], [b]) => (a < b ? -1 : 1));
    const weighted = selected.filter(([, { weight }]) => weight > 0);
    const maxCredit = selected.reduce((sum, [, { weight }]) => sum + (weight || 1), 0);
    const previous = this.#candidates;
    this.#candidates = new Map();
    for (const [key, { instance, weight }] of weighted.length > 0 ? weighted : selected) {
      // Frequent changes must not restart the rotation, but credit from larger weights must go.
      const credit = Math.max(-maxCredit, Math.min(previous.get(key)?.credit ?? 0, maxCredit));
      this.#candidates.set(key, { instance, weight: weight || 1, credit });
    }
    const instances = selected.map(([, { instance }]) => instance);
    if (deepEqual(instances, this.instances)) return;
    this.instances = instances;
    if (this.#subscription !== undefined) runCallback(this.#options.onChange, instances);
  }
}

/** Returns a key that identifies an instance, and sorts in the catalog's order. */
function buildKey(node: string, id: string): string {
  return `${node}\0${id}`.toLowerCase();
}

/** Returns the weight of an instance's SRV record, or `undefined` if DNS would omit it. */
function getWeight(
  { Service, Checks }: ServiceHealth,
  options: ResolverOptions,
): number | undefined {
  const ownTags = (Service.Tags ?? []).map((tag) => tag.toLowerCase());
  // Untyped callers also pass a single tag.
  const wantedTags = [options.tags ?? []].flat();
  if (!wantedTags.every((tag) => ownTags.includes(String(tag).toLowerCase()))) return undefined;
  if (Checks.every(({ Status }) => Status === "passing")) return Service.Weights.Passing;
  if (options.onlyPassing || Checks.some(({ Status }) => Status === "critical")) return undefined;
  return Service.Weights.Warning;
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
