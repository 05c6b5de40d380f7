import {
  ChangeFeed,
  Client,
  loadClock,
  type MonotonicClock,
  rejectUnknownFields,
} from "../api/client/index.ts";
import { runCallback, subscribe } from "../api/mirror/index.ts";
import { deepEqual } from "../lib/util/deep-equal.ts";
import { BadRequestError, KvorumError } from "../lib/util/errors.ts";
import { memoizeByObject } from "../lib/util/memoize.ts";
import { isMaintenanceCheck } from "../model/index.ts";
import type { AddedMethods } from "./added-members.ts";
import type { InstanceOptions } from "./apis/catalog.ts";
import type { Metadata, ServiceHealth } from "./apis/types.ts";
import { Balancer, type Weighted } from "./calls/balancer.ts";
import { callService, type ServiceCallOptions } from "./calls/custom-call.ts";
import { fetchFromService, type ServiceFetchOptions } from "./calls/fetch.ts";
import { HedgeBudget } from "./calls/hedge-budget.ts";
import { HttpSender } from "./calls/http-sender.ts";
import { RetryBudget } from "./calls/retry-budget.ts";
import { type CallContext, type RetryOptions, validateRetryOptions } from "./calls/service-call.ts";
import { decodeServiceEvent, type ServiceChange, type ServiceEvent } from "./service-changes.ts";

export interface ResolverOptions
  extends Pick<InstanceOptions, "tags" | "near" | "filter" | "datacenter">,
    RetryOptions {
  /** If no instance is healthy, uses all that are not in maintenance mode. */
  readonly failOpen?: boolean | undefined;
  /** The scheme of `fetch`. Defaults to `http`. */
  readonly scheme?: "http" | "https" | undefined;
  /**
   * The name that `fetch` sends as `Host`, and that certificates must have. By default, they can
   * have the instance's address or `NAME.service.consul`.
   */
  readonly host?: string | undefined;
  /** Omits instances with a warning, like `dns_config.only_passing`. */
  readonly onlyPassing?: boolean | undefined;
  /** Allows any server to respond. Defaults to the client's option, or else to true, as for DNS. */
  readonly stale?: boolean | undefined;
  /** If false, uses blocking queries instead of a change stream. */
  readonly stream?: boolean | undefined;
  /** Cancels the first query. To stop a resolver, dispose of it. */
  readonly signal?: AbortSignal;
  /** Receives the instances after each change. */
  readonly onChange?: (instances: readonly Instance[]) => void;
  /** Receives each error that leaves the instances out of date. */
  readonly onError?: (error: KvorumError) => void;
}

/** An instance of a service. */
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
export interface ServiceResolver extends InstanceList, ServiceCalls, FailOpenState {}

/** A `ServiceResolver`, or a test double that may omit `fetch`, `call` and `isFailingOpen`. */
export interface Resolver extends InstanceList, AddedMethods<ServiceCalls>, OptionalFailOpenState {}

interface FailOpenState {
  /** Whether `instances` are unhealthy, and are listed only because of `failOpen`. */
  readonly isFailingOpen: boolean;
}

interface OptionalFailOpenState {
  // biome-ignore lint/suspicious/noExplicitAny: no other type is optional and reads as a boolean
  readonly isFailingOpen?: any;
}

interface InstanceList extends AsyncDisposable {
  /** The last known instances. They remain during an outage or a denial. */
  readonly instances: readonly Instance[];
  /** Why `instances` may be out of date or hidden, or `undefined` if the last query succeeded. */
  readonly error: KvorumError | undefined;
  /**
   * Returns the instances in turn, in proportion to their weights, or `undefined` if there are
   * none. A weight of 0 gets turns only if all instances have it.
   */
  pick(): Instance | undefined;
}

interface ServiceCalls {
  /**
   * Like the global `fetch`, for a path on one of the instances. Tries another instance after a
   * failure if that is safe. Rejects with code `unavailable` if there is no instance.
   */
  readonly fetch: (path: string, options?: ServiceFetchOptions) => Promise<Response>;
  /**
   * Like `fetch`, for any protocol. `attempt` must release its resources when its signal aborts,
   * which happens unless the call returns its result.
   */
  call<T>(
    attempt: (instance: Instance, signal: AbortSignal) => T | Promise<T>,
    options?: ServiceCallOptions,
  ): Promise<T>;
}

const OPTIONS = [
  "tags",
  "near",
  "filter",
  "datacenter",
  "stale",
  "stream",
  "onlyPassing",
  "failOpen",
  "scheme",
  "host",
  "maxAttempts",
  "hedgeAfterMs",
  "signal",
  "onChange",
  "onError",
];

interface Candidate extends Weighted<Instance> {
  readonly isHealthy: boolean;
}

/** Starts a resolver. Rejects if the first query fails; later queries are retried. */
export async function resolveService(
  client: Client,
  name: string,
  options: ResolverOptions,
): Promise<ServiceResolver> {
  rejectUnknownFields("A resolver", options, OPTIONS);
  validateRetryOptions(options);
  if (![undefined, "http", "https"].includes(options.scheme))
    throw new BadRequestError(`scheme must be "http" or "https", not "${options.scheme}"`);
  const resolver = new WatchingResolver(name, options, await loadClock());
  await resolver.connect(client);
  return resolver;
}

class WatchingResolver implements ServiceResolver {
  instances: readonly Instance[] = [];
  error: KvorumError | undefined;
  isFailingOpen = false;
  readonly #name: string;
  readonly #options: ResolverOptions;
  /** The selected instances by node and ID. It is incomplete during a listing. */
  readonly #selected = new Map<string, Candidate>();
  /** The listings of blocking queries share their unchanged entries. */
  readonly #decode = memoizeByObject((entry: ServiceHealth) => ({
    key: buildKey(entry.Node.Node, entry.Service.ID),
    candidate: toCandidate(entry, this.#options),
  }));
  readonly #calls: CallContext<Instance>;
  readonly #sender: HttpSender;
  #subscription: AsyncDisposable | undefined;

  constructor(name: string, options: ResolverOptions, clock: MonotonicClock) {
    this.#name = name;
    this.#options = options;
    this.#sender = new HttpSender(name, options);
    this.#calls = {
      balancer: new Balancer(clock, { isRandom: !options.near }),
      budget: new RetryBudget(clock),
      hedges: new HedgeBudget(),
      clock,
      defaults: options,
      createNoInstanceError: () => this.#createNoInstanceError(),
    };
  }

  async connect(client: Client): Promise<void> {
    const name = this.#name;
    const { near, filter, datacenter, stream, signal } = this.#options;
    const stale = this.#options.stale ?? Client.getOptions(client).stale ?? true;
    const query = { near, filter, dc: datacenter, stale };
    const onError = (error: KvorumError): void => {
      this.error = error;
      runCallback(this.#options.onError, error);
    };
    const request = { kind: "service", name, query, stream, sharesRows: true, onError } as const;
    const feed = new ChangeFeed(client, request);
    this.#subscription = await subscribe(feed, signal, (event) => {
      if ("index" in event) this.error = feed.denial;
      this.#apply(decodeServiceEvent(event));
    });
  }

  pick(): Instance | undefined {
    return this.#calls.balancer.pick()?.instance;
  }

  readonly fetch: ServiceCalls["fetch"] = (path, options) =>
    fetchFromService(this.#calls, this.#sender, path, options ?? {});

  call<T>(
    attempt: (instance: Instance, signal: AbortSignal) => T | Promise<T>,
    options: ServiceCallOptions = {},
  ): Promise<T> {
    return callService(this.#calls, attempt, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#subscription?.[Symbol.asyncDispose]();
  }

  #createNoInstanceError(): KvorumError {
    const reason = this.error === undefined ? "" : `: ${this.error.message}`;
    const message = `Found no healthy instance of the service "${this.#name}"${reason}`;
    return new KvorumError("unavailable", message, { cause: this.error });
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
    const { key, candidate } = this.#decode(entry);
    if (candidate === undefined) this.#selected.delete(key);
    else this.#selected.set(key, candidate);
  }

  #publish(): void {
    const healthy = [...this.#selected].filter(([, { isHealthy }]) => isHealthy);
    this.isFailingOpen = healthy.length === 0 && this.#selected.size > 0;
    const selected = this.isFailingOpen ? [...this.#selected] : healthy;
    if (!this.#options.near) selected.sort(([a], [b]) => (a < b ? -1 : 1));
    this.#calls.balancer.update(selected);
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

/** Returns an instance with its weight, or `undefined` if the options exclude it. */
function toCandidate(entry: ServiceHealth, options: ResolverOptions): Candidate | undefined {
  const { Service, Checks } = entry;
  const ownTags = (Service.Tags ?? []).map((tag) => tag.toLowerCase());
  // Untyped callers also pass a single tag.
  const wantedTags = [options.tags ?? []].flat();
  if (!wantedTags.every((tag) => ownTags.includes(String(tag).toLowerCase()))) return undefined;
  const isPassing = Checks.every(({ Status }) => Status === "passing");
  const isCritical = Checks.some(({ Status }) => Status === "critical");
  const isHealthy = options.onlyPassing ? isPassing : !isCritical;
  const isInMaintenance = Checks.some(({ CheckID }) => isMaintenanceCheck(CheckID));
  if (!isHealthy && (!options.failOpen || isInMaintenance)) return undefined;
  const weight = isHealthy && !isPassing ? Service.Weights.Warning : Service.Weights.Passing;
  return { instance: toInstance(entry), weight, isHealthy };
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
