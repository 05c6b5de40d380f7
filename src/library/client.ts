import {
  type ClientOptions,
  decodeKvPair,
  followTokenFile,
  HistoryClient,
  Client as HttpClient,
  KvClient,
  type KvPair,
  listConsumers,
  rejectUnknownFields,
} from "../api/client/index.ts";
import {
  type ChangeOptions,
  createFeed,
  decodeKeyEvent,
  type KeyChangeOptions,
  type KeyEvent,
  type Mirror,
  type MirrorOptions,
  mirrorPrefix,
  mirrorSettings,
  type SettingsMirror,
  type SettingsOptions,
  type SettingsSchema,
  startCancelable,
  streamChanges,
  type WatchOptions,
  type WatchRequest,
  watchEntries,
  watchQuery,
} from "../api/mirror/index.ts";
import type { ConsumerList } from "../lib/util/consumers.ts";
import type { JsonValue } from "../lib/util/json.ts";
import { AgentApi } from "./apis/agent.ts";
import { CatalogApi, HealthApi } from "./apis/catalog.ts";
import { EventApi } from "./apis/events.ts";
import type { MessageOptions, RequestOptions, WriteOptions } from "./apis/request.ts";
import { SessionApi } from "./apis/sessions.ts";
import { StatusApi } from "./apis/status.ts";
import { type KvOperation, runTransaction, type TransactionResult } from "./apis/transactions.ts";
import { WorkloadApi } from "./apis/workloads.ts";
import { campaign, type ElectionOptions, proclaim, selectLeaders } from "./election.ts";
import { type FencedLock, type Lock, type LockOptions, lockKey, tryLockKey } from "./lock.ts";
import {
  type Registration,
  type RegistrationDefinition,
  type RegistrationOptions,
  registerWithHeartbeat,
  type ServiceRegistration,
} from "./registration.ts";
import {
  type Resolver,
  type ResolverOptions,
  resolveService,
  type ServiceResolver,
} from "./resolver.ts";
import { decodeServiceEvent, type ServiceEvent } from "./service-changes.ts";
import { type KeyUpdate, updateKeys } from "./update.ts";

const OPTIONS = [
  "address",
  "fallbackAddresses",
  "ssl",
  "tls",
  "token",
  "tokenFile",
  "auth",
  "datacenter",
  "stale",
  "waitForRestart",
];

/**
 * Typed HTTP client for an agent. `call`, `ask` and `json` reach any other route. Connections are
 * reused for the lifetime of the client and do not keep the process alive.
 */
export class Client extends HttpClient {
  readonly kv: KvClient = new KvClient(this);
  declare readonly history: HistoryClient;
  declare readonly agent: AgentApi;
  declare readonly catalog: CatalogApi;
  declare readonly health: HealthApi;
  declare readonly sessions: SessionApi;
  declare readonly events: EventApi;
  declare readonly status: StatusApi;
  declare readonly workloads: WorkloadApi;
  readonly #apis = {
    history: new HistoryClient(this),
    agent: new AgentApi(this),
    catalog: new CatalogApi(this),
    health: new HealthApi(this),
    sessions: new SessionApi(this),
    events: new EventApi(this),
    status: new StatusApi(this),
    workloads: new WorkloadApi(this),
  };

  /** Throws `KvorumError` with code `config` if the address is invalid. */
  constructor(options: ClientOptions & { readonly tokenFile?: string } = {}) {
    rejectUnknownFields("Client", options, OPTIONS);
    const { tokenFile, ...rest } = options;
    const usesFile = tokenFile && rest.token === undefined;
    super(usesFile ? { ...rest, token: "" } : rest);
    if (usesFile) HttpClient.setTokenSource(this, followTokenFile(tokenFile));
    // A class field would hide a subclass's method of the same name.
    for (const [name, api] of Object.entries(this.#apis))
      if (!(name in this)) Reflect.set(this, name, api);
  }

  /** Returns a new client for the same agent that uses the given ACL token. */
  override withToken(token: string): Client {
    return new Client({ ...HttpClient.getOptions(this), token });
  }

  // A method whose result has gained members has two signatures. Callers get the first, with all
  // members. An override or a mock need only satisfy the second, because TypeScript ignores the
  // type parameter when it compares overloads. Both declare it, so that a mock's parameters are
  // still inferred. `test/fixtures/library` has the programs that depend on this.

  /**
   * Registers a service and keeps it healthy with heartbeats. Registers it again if the agent loses
   * it. The ID defaults to `NAME-PORT`.
   *
   * Example: `await using registration = await client.register({ Name: "web", Port: 8080 });`
   */
  register<T extends ServiceRegistration>(
    service: RegistrationDefinition,
    options?: RegistrationOptions,
  ): Promise<T>;
  register<_T extends ServiceRegistration>(
    service: RegistrationDefinition,
    options?: RegistrationOptions,
  ): Promise<Registration>;
  register(
    service: RegistrationDefinition,
    options: RegistrationOptions = {},
  ): Promise<ServiceRegistration> {
    return registerWithHeartbeat(this.#apis, service, options);
  }

  /**
   * Keeps the healthy instances of a service current, and serves the last known ones while the
   * agent is unavailable. The result's `fetch` and `call` spread requests and retry them.
   *
   * Example: `await using users = await client.resolve("users"); await users.fetch("/users/1");`
   */
  resolve<T extends ServiceResolver>(service: string, options?: ResolverOptions): Promise<T>;
  resolve<_T extends ServiceResolver>(
    service: string,
    options?: ResolverOptions,
  ): Promise<Resolver>;
  resolve(service: string, options: ResolverOptions = {}): Promise<ServiceResolver> {
    return resolveService(this, service, options);
  }

  /**
   * Waits until this process is the leader for a key, also through outages of the agent. `lost`
   * fires as soon as leadership may be lost. Disposing of the result resigns.
   *
   * Example: `await using leadership = await client.elect("jobs/leader", { value: myAddress });`
   */
  elect<T extends FencedLock>(key: string, options?: ElectionOptions): Promise<T>;
  elect<_T extends FencedLock>(key: string, options?: ElectionOptions): Promise<Lock>;
  elect(key: string, options: ElectionOptions = {}): Promise<FencedLock> {
    return campaign(this, key, options);
  }

  /** Changes the `value` of a leader. Returns false if it is no longer the leader. */
  proclaim(leadership: Lock, value: string, options: RequestOptions = {}): Promise<boolean> {
    return proclaim(this, leadership, value, options);
  }

  /**
   * Yields the `value` of an election's leader whenever it changes, or `undefined` while there is
   * no leader.
   *
   * Example: `for await (const address of client.watchLeader("jobs/leader")) …`
   */
  watchLeader(
    key: string,
    options: WatchOptions = {},
  ): AsyncGenerator<string | undefined, void, undefined> {
    // A stale read could name a leader that has been replaced.
    const request = { type: "key", key, stale: false } as const;
    return startCancelable(options.signal, (signal) =>
      selectLeaders(this.#watch(request, { ...options, signal }, decodeOptionalPair)),
    );
  }

  /**
   * Reads and writes keys atomically, and returns the result of `change`. Runs `change` again if a
   * key that it read has changed before the commit.
   *
   * Example: `await client.update(async (keys) => keys.put("b", (await keys.get("a")) ?? ""));`
   */
  update<T>(
    change: (keys: KeyUpdate) => T | Promise<T>,
    options: RequestOptions & MessageOptions = {},
  ): Promise<T> {
    return updateKeys(this, change, options);
  }

  /** Applies all operations on keys, or none. A failed condition is a result, not an error. */
  transaction(
    operations: readonly KvOperation[],
    options: WriteOptions & MessageOptions = {},
  ): Promise<TransactionResult> {
    return runTransaction(this, operations, options);
  }

  /**
   * Yields the current result, then a new one after each change, in the JSON format that `kvorum
   * watch` passes to handlers. Changes that occur while the consumer is busy are coalesced. After
   * the first response, failed requests are retried. Ends when `signal` is aborted.
   *
   * Example: `for await (const instances of client.watch({ type: "service", service: "web" })) …`
   */
  watch(
    request: WatchRequest,
    options: WatchOptions = {},
  ): AsyncGenerator<JsonValue, void, undefined> {
    return this.#watch(request, options, (value) => value);
  }

  /**
   * Like `watch`, but for a single key. Yields `undefined` while the key does not exist.
   *
   * Example: `for await (const pair of client.watchKey("config/limit")) …`
   */
  watchKey(
    key: string,
    options: WatchOptions = {},
  ): AsyncGenerator<KvPair | undefined, void, undefined> {
    return this.#watch({ type: "key", key }, options, decodeOptionalPair);
  }

  /** Like `watch`, but yields all entries whose keys start with a prefix. */
  watchPrefix(
    prefix: string,
    options: WatchOptions & Pick<ChangeOptions, "stream"> = {},
  ): AsyncGenerator<readonly KvPair[], void, undefined> {
    const feedOptions = { ...options, index: undefined };
    const feed = createFeed(this, { kind: "kv", name: prefix, sharesRows: true }, feedOptions);
    return startCancelable(options.signal, (signal) => watchEntries(feed, signal));
  }

  /**
   * Keeps a local copy of a prefix current. It receives only the changes, also after an outage.
   *
   * Example: `await using routes = await client.mirror("routes/"); routes.get("routes/home");`
   */
  mirror(prefix: string, options: MirrorOptions = {}): Promise<Mirror> {
    return mirrorPrefix(this, prefix, options);
  }

  /**
   * Reads the settings that `kv apply -document` wrote to a key, which must exist. Validates them
   * with a function or a Standard Schema, and always has the last valid ones. A list of keys is
   * merged as layers.
   *
   * Example: `await client.mirrorSettings("shop/settings", schema);`
   */
  mirrorSettings<T>(
    source: string | readonly string[],
    schema: SettingsSchema<T>,
    options: SettingsOptions<T> = {},
  ): Promise<SettingsMirror<T>> {
    return mirrorSettings(this, source, schema, options);
  }

  /**
   * Lists the cluster's programs that use a key under a prefix, with the versions that they run.
   *
   * Example: `const { Consumers } = await client.listWatchers("shop/");`
   */
  listWatchers(
    prefix: string,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<ConsumerList> {
    return listConsumers(this, { Kind: "prefix", Name: prefix }, { signal: options.signal });
  }

  /** Yields the entries of a prefix, then each change in order. Resumes after an outage. */
  watchKeyChanges(
    prefix: string,
    options: KeyChangeOptions = {},
  ): AsyncGenerator<KeyEvent, void, undefined> {
    const feed = createFeed(this, { kind: "kv", name: prefix, readsAhead: true }, options);
    return streamChanges(feed, options.signal, decodeKeyEvent);
  }

  /** Like `watchKeyChanges`, but for all instances of a service, with their checks. */
  watchServiceChanges(
    service: string,
    options: ChangeOptions = {},
  ): AsyncGenerator<ServiceEvent, void, undefined> {
    const feed = createFeed(this, { kind: "service", name: service, readsAhead: true }, options);
    return streamChanges(feed, options.signal, decodeServiceEvent);
  }

  /**
   * Acquires a lock on a key, or one of `limit` semaphore slots under it, waiting if necessary.
   * Interoperates with Consul clients. `kvorum lock NAME` locks the key `NAME/.lock`, and with `-n`
   * a slot under `NAME`. All contenders must use the same limit.
   *
   * Example: `await using lock = await client.lock("jobs/cleanup");`
   */
  lock<T extends FencedLock>(key: string, options?: LockOptions): Promise<T>;
  lock<_T extends FencedLock>(key: string, options?: LockOptions): Promise<Lock>;
  lock(key: string, options: LockOptions = {}): Promise<FencedLock> {
    return lockKey(this, key, options);
  }

  /**
   * Like `lock`, but returns `undefined` instead of waiting for another holder or a lock delay.
   *
   * Example: `await using lock = await client.tryLock("jobs/cleanup"); if (lock) await cleanUp();`
   */
  tryLock(key: string, options: LockOptions = {}): Promise<FencedLock | undefined> {
    return tryLockKey(this, key, options);
  }

  #watch<T>(
    request: WatchRequest,
    options: WatchOptions,
    decode: (value: JsonValue) => T,
  ): AsyncGenerator<T, void, undefined> {
    return startCancelable(options.signal, (signal) =>
      watchQuery(this, request, { ...options, signal }, decode),
    );
  }
}

function decodeOptionalPair(row: JsonValue): KvPair | undefined {
  return row === null ? undefined : decodeKvPair(row);
}
