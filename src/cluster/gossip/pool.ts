import { InterruptibleSleeper, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import { Listeners } from "../../lib/util/listeners.ts";
import type { Coordinate } from "../../lib/util/net/network-coordinate.ts";
import { Re2Pattern } from "../../lib/util/re2-pattern.ts";
import { getAdvertisedReconnectTimeoutMs } from "./consul/tags.ts";
import { NetworkCoordinateCache } from "./coordinates.ts";
import {
  type DatagramMessage,
  estimateConvergenceMs,
  type GossipAddress,
  type LamportClocks,
  type SerfQueryMessage,
  type StreamMessage,
} from "./core/index.ts";
import type { GossipPoolDeps } from "./deps.ts";
import { GossipDriver } from "./driver.ts";
import { GossipEffectExecutor } from "./effects.ts";
import { formatGossipAddress } from "./ip.ts";
import { PushPullManager, rejoinGossipPool } from "./join.ts";
import { KeyManager } from "./key-manager.ts";
import { DEFAULT_MAX_EVENT_BYTES } from "./limits.ts";
import { getTags, SortedMemberCache, toMergeCandidate, toPoolMember } from "./members.ts";
import { encodeNodeMeta } from "./meta.ts";
import { QueryManager } from "./queries.ts";
import type { StreamReply } from "./streams.ts";
import type {
  GossipService,
  GossipUserEvent,
  JoinResult,
  KeyringOperations,
  MemberEvent,
  PoolMember,
  SuspectedMemberInfo,
} from "./types.ts";
import { WireError } from "./wire/error.ts";
import { encodeMessage } from "./wire/memberlist.ts";
import { decodeQueryFilter, encodeSerfMessage } from "./wire/serf.ts";

/**
 * Maximum size of a user message received over TCP. The supported Serf versions never send user
 * messages over TCP.
 */
const MAX_TCP_USER_MESSAGE_BYTES = 64 * 1024;
/** Maximum time to wait for a leave broadcast. Matches Serf's broadcast timeout. */
const BROADCAST_TIMEOUT_MS = 5_000;
/**
 * Maximum time to wait after a leave broadcast, so that it can reach all members. Small pools wait
 * less. Matches Consul's `LeavePropagateDelay`.
 */
const LEAVE_PROPAGATE_DELAY_MS = 3_000;
/** Interval between attempts to reconnect to failed members. Matches Serf. */
const RECONNECT_INTERVAL_MS = 30_000;
/**
 * Protocol versions advertised by Consul 1.8.7: memberlist 1 to 5 (current 2) and Serf 2 to 5
 * (current 4).
 */
const VERSIONS = Uint8Array.of(1, 5, 2, 2, 5, 4);
const HOUR_MS = 3_600_000;

/** The start of 2020, in Unix time. */
const INCARNATION_EPOCH_MS = 1_577_836_800_000;

/**
 * Returns a number that grows by one each second, so that a restarted member outranks what its
 * peers remember of its last run. Starting at 1, it could be declared gone again by any peer that
 * missed its return. With a wrong clock, the member still refutes what it hears.
 */
function getInitialIncarnation(wallMs: number): number {
  const seconds = Math.floor((wallMs - INCARNATION_EPOCH_MS) / 1000);
  return Math.min(Math.max(1, seconds), 2 ** 31);
}

/** A gossip pool: connects the protocol cores to the transport, snapshot file and listeners. */
export class GossipPool implements GossipService {
  readonly name: string;
  readonly address: string;
  readonly keys: KeyringOperations;
  readonly #deps: GossipPoolDeps;
  readonly #sorted = new SortedMemberCache(toPoolMember);
  readonly #joins = new Listeners<void>();
  readonly #engine: GossipDriver;
  readonly #coordinates: NetworkCoordinateCache;
  readonly #queries: QueryManager;
  readonly #pushPulls: PushPullManager;
  readonly #effects: GossipEffectExecutor;
  #tags: ReadonlyMap<string, string>;
  #leaving: Promise<void> | undefined;
  readonly onSuspicion: GossipService["onSuspicion"] = (listener) =>
    this.#effects.suspicions.listen(listener);
  #stopped = false;

  constructor(deps: GossipPoolDeps) {
    const { settings, platform, metrics } = deps;
    this.#deps = deps;
    this.name = settings.name;
    this.address = formatGossipAddress(deps.address);
    this.#tags = settings.tags;
    this.#coordinates = new NetworkCoordinateCache(platform.random, metrics);
    this.#effects = new GossipEffectExecutor(deps, this.#coordinates, () => ({
      engine: this.#engine,
      queries: this.#queries,
      pushPulls: this.#pushPulls,
    }));
    this.#engine = this.#createEngine();
    const { clock, random, network } = platform;
    this.#queries = new QueryManager({
      engine: this.#engine,
      clock,
      random,
      gossipIntervalMs: settings.timing.gossipIntervalMs,
      name: this.name,
    });
    this.keys = new KeyManager(this.#engine, this.#queries);
    this.#pushPulls = new PushPullManager({
      engine: this.#engine,
      transport: () => deps.transport,
      clock,
      network,
      metrics,
      log: deps.rateLog,
      streamTimeoutMs: settings.timing.streamTimeoutMs,
      defaultPort: () => deps.address.port,
    });
  }

  get encrypted(): boolean {
    return this.#deps.keyring.encrypted;
  }

  get primaryKey(): string {
    return this.#deps.keyring.list[0] ?? "";
  }

  get ownKeys(): readonly string[] {
    return this.#deps.keyring.list;
  }

  replaceOwnKeys(keys: readonly string[]): Promise<void> {
    return this.#deps.keyring.replace(keys);
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  start(): void {
    this.#deps.log.info("Started", {
      name: this.name,
      address: this.address,
      encrypted: this.encrypted,
    });
    this.#engine.start();
    const { scope, savedMembers: remembered } = this.#deps;
    if (remembered !== undefined)
      scope.spawn("rejoin", (signal) =>
        rejoinGossipPool(remembered, this.#buildRejoinDeps(), signal),
      );
  }

  members(): readonly PoolMember[] {
    return this.#sorted.update(this.#engine.serf.members());
  }

  member(name: string): PoolMember | undefined {
    const member = this.#engine.serf.member(name);
    return member === undefined ? undefined : toPoolMember(member);
  }

  hasDeparted(name: string): boolean {
    return this.#engine.serf.hasDeparted(name);
  }

  localMember(): PoolMember {
    const { ip, port } = this.#deps.address;
    const none = {
      name: this.name,
      ip,
      port,
      tags: this.#tags,
      status: "none",
      statusLTime: 0n,
      versions: VERSIONS,
      goneMs: 0,
    } as const;
    return this.member(this.name) ?? toPoolMember(none);
  }

  accusations(): readonly SuspectedMemberInfo[] {
    return this.#engine.gossip
      .suspects()
      .map(({ name, sinceMs, accusers }) => ({ name, sinceMs, accusers }));
  }

  async join(addresses: readonly string[]): Promise<JoinResult> {
    const result = await this.#pushPulls.join(addresses);
    for (const { address, message } of result.errors)
      this.#deps.rateLog.warn("join", "Cannot join", { address, error: message });
    if (result.joined === 0) return result;
    this.#engine.serfStep({ kind: "joined" });
    this.#joins.emit();
    return result;
  }

  leave(): Promise<void> {
    this.#leaving ??= this.#leave();
    return this.#leaving;
  }

  async forceLeave(name: string, options: { readonly prune?: boolean } = {}): Promise<void> {
    if (this.#engine.serf.member(name) === undefined)
      throw new KvorumError("not-found", `No member is named "${name}"`);
    this.#engine.serfStep({ kind: "force-leave", node: name, prune: options.prune ?? false });
  }

  getContactError(name: string): Error | undefined {
    return this.#effects.contactErrors.get(name);
  }

  async probe(name: string): Promise<boolean> {
    const member = this.#engine.serf.member(name);
    if (member === undefined) return false;
    if (this.#stopped) return true;
    // The copy identifies this probe among others of the same member.
    const target = { ...member };
    const isReachable = await new Promise<boolean>((resolve) => {
      this.#effects.probes.set(target, resolve);
      this.#engine.step({ kind: "probe", target });
    });
    this.#effects.probes.delete(target);
    if (isReachable) void this.exchangeWith(name);
    return isReachable;
  }

  async exchangeWith(name: string): Promise<boolean> {
    const member = this.#engine.serf.member(name);
    if (member === undefined || this.#stopped) return false;
    try {
      await this.#pushPulls.exchange(member, { join: true, ignoreOld: false });
      return true;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#deps.log.debug("Push/pull failed", { name, error: error.message });
      return false;
    }
  }

  declareDead(name: string): void {
    this.#engine.step({ kind: "declare-dead", name });
  }

  setTags(tags: ReadonlyMap<string, string>): void {
    const meta = encodeNodeMeta(tags);
    this.#tags = tags;
    this.#engine.step({ kind: "update-meta", meta });
  }

  fireEvent(name: string, payload: Uint8Array): void {
    const bytes = Buffer.byteLength(name) + payload.length;
    const maxBytes = DEFAULT_MAX_EVENT_BYTES;
    const message = {
      kind: "event",
      ltime: this.#engine.serf.clocks.event,
      name,
      payload,
      coalesce: false,
    } as const;
    if (bytes > maxBytes || encodeSerfMessage(message).length > maxBytes)
      throw new BadRequestError(
        `Cannot fire event "${name}": it has ${bytes} bytes, at most ${maxBytes} are allowed, packing included`,
      );
    this.#engine.serfStep({ ...message, kind: "fire" });
  }

  coordinate(name: string = this.name): Coordinate | undefined {
    return name === this.name ? this.#coordinates.own : this.#coordinates.get(name);
  }

  getRoundTripMs(name: string): number | undefined {
    return this.#coordinates.getRoundTripMs(name);
  }

  onMember(listener: (event: MemberEvent) => void | Promise<void>): Disposable {
    return this.#effects.members.listen(listener);
  }

  onEvent(listener: (event: GossipUserEvent) => void | Promise<void>): Disposable {
    return this.#effects.events.listen(listener);
  }

  onJoined(listener: () => void): Disposable {
    return this.#joins.add(listener);
  }

  stats(): Readonly<Record<string, string>> {
    return getPoolStats(this.#engine, this.#coordinates, this.encrypted);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#stopped) this.#deps.log.info("Stopped", { name: this.name });
    this.#stopped = true;
    this.#engine[Symbol.dispose]();
    this.#queries.close();
    this.#effects.close();
    await this.#deps.scope[Symbol.asyncDispose]();
  }

  /**
   * Returns the last observed value of each Lamport clock, to be saved in the snapshot. A clock
   * holds the next timestamp to use, so the last observed value is one less.
   */
  clocksSeen(): LamportClocks {
    const { member, event, query } = this.#engine.serf.clocks;
    return { member: member - 1n, event: event - 1n, query: query - 1n };
  }

  onDatagram(from: GossipAddress, messages: readonly DatagramMessage[]): void {
    this.#engine.step({ kind: "datagram", from, messages });
  }

  onStream(message: StreamMessage): StreamReply {
    switch (message.kind) {
      case "push-pull":
        return {
          response: this.#pushPulls.localState(message.join),
          after: () => void this.#mergeRemoteState(message),
        };
      case "ping":
        return {
          response:
            message.node === "" || message.node === this.name
              ? { kind: "ack", seqNo: message.seqNo, payload: undefined }
              : undefined,
        };
      case "user":
        if (message.payload.length <= MAX_TCP_USER_MESSAGE_BYTES)
          this.#effects.user([message.payload]);
        return { response: undefined };
      case "ack":
      case "error":
        return { response: undefined };
    }
  }

  #mergeRemoteState(message: StreamMessage & { kind: "push-pull" }): void {
    const rejection = this.#pushPulls.merge(message, message.join, false);
    if (rejection !== undefined)
      this.#deps.rateLog.warn("merge", "Rejected a peer's member list", { reason: rejection });
  }

  #createEngine(): GossipDriver {
    const { settings, platform, keyring, address, savedMembers: remembered } = this.#deps;
    const { timing, guard } = settings;
    const random = (below: number): number => platform.random.int(below);
    const common = { name: settings.name, address, random };
    return new GossipDriver({
      clock: platform.clock,
      gossip: {
        ...common,
        timing,
        incarnation: getInitialIncarnation(platform.clock.wall()),
        meta: encodeNodeMeta(settings.tags),
        versions: VERSIONS,
        encode: encodeMessage,
        ackPayload: () => this.#coordinates.payload(),
        reservedBytes: () => keyring.reservedBytes,
        ...(guard === undefined
          ? {}
          : {
              refuse: (node) => guard.refuse(toMergeCandidate(node, address)),
              refuseList: (nodes) =>
                guard.refuseList?.(nodes.map((node) => toMergeCandidate(node, address))),
            }),
      },
      serf: {
        ...common,
        reconnectTimeoutMs: settings.reconnectTimeoutMs ?? 72 * HOUR_MS,
        getReconnectTimeoutMs: getAdvertisedReconnectTimeoutMs,
        tombstoneTimeoutMs: 24 * HOUR_MS,
        reconnectIntervalMs: RECONNECT_INTERVAL_MS,
        retransmitMult: timing.retransmitMult,
        wrap: (message) => encodeMessage({ kind: "user", payload: encodeSerfMessage(message) }),
        decodeTags: getTags,
        matches: (filters) => matchesQueryFilters(filters, this.name, this.#tags),
        ...(remembered === undefined || remembered.clocks.member === 0n
          ? {}
          : { clocks: remembered.clocks }),
      },
      hooks: this.#effects,
    });
  }

  #buildRejoinDeps(): Parameters<typeof rejoinGossipPool>[1] {
    const { log, platform } = this.#deps;
    const { clock, random } = platform;
    return {
      self: this.name,
      pushPulls: this.#pushPulls,
      clock,
      random,
      log,
      retryIntervalMs: RECONNECT_INTERVAL_MS,
      isAlone: () => this.#engine.gossip.aliveCount < 2,
    };
  }

  async #leave(): Promise<void> {
    const { file, log, settings } = this.#deps;
    if (this.#stopped) return;
    log.info("Leaving", { name: this.name });
    const alone = this.#engine.gossip.aliveCount < 2;
    file?.leave();
    this.#engine.step({ kind: "hurry" });
    await this.#broadcastAndWait(
      "leave-told",
      () => this.#engine.serfStep({ kind: "leave" }),
      alone,
    );
    await this.#broadcastAndWait("left", () => void this.#engine.step({ kind: "leave" }), false);
    const convergenceMs = estimateConvergenceMs(settings.timing, this.#engine.gossip.size);
    const spread = Math.min(LEAVE_PROPAGATE_DELAY_MS, convergenceMs);
    if (!alone)
      await sleepUnlessAborted(
        this.#deps.platform.clock,
        settings.leavePropagateMs ?? spread,
        this.#deps.scope.signal,
      );
    await this[Symbol.asyncDispose]();
  }

  /** Starts a broadcast and waits until it completes or times out. */
  async #broadcastAndWait(
    what: "left" | "leave-told",
    begin: () => void,
    alone: boolean,
  ): Promise<void> {
    const sleeper = new InterruptibleSleeper(this.#deps.platform.clock);
    const finished = sleeper.sleep(alone ? 0 : BROADCAST_TIMEOUT_MS);
    this.#effects.waiting.set(what, sleeper.call);
    begin();
    await finished;
    this.#effects.waiting.delete(what);
  }
}

/** Returns pool statistics with Serf's key names. */
function getPoolStats(
  { gossip, serf }: GossipDriver,
  coordinates: NetworkCoordinateCache,
  encrypted: boolean,
): Readonly<Record<string, string>> {
  const members = serf.members();
  const { clocks, queued } = serf;
  const count = (status: string): string =>
    String(members.filter((member) => member.status === status).length);
  return {
    coordinate_resets: String(coordinates.resets),
    encrypted: String(encrypted),
    event_queue: String(queued.events),
    event_time: String(clocks.event),
    failed: count("failed"),
    health_score: String(gossip.healthScore),
    intent_queue: String(queued.intents),
    left: count("left"),
    member_time: String(clocks.member),
    members: String(members.length),
    query_queue: String(queued.queries),
    query_time: String(clocks.query),
  };
}

/**
 * Returns whether all of a query's filters match a node's name and tags. A malformed filter matches
 * nothing.
 */
function matchesQueryFilters(
  filters: SerfQueryMessage["filters"],
  name: string,
  tags: ReadonlyMap<string, string>,
): boolean {
  return (filters ?? []).every((each) => matches(each, name, tags));
}

function matches(
  bytes: Uint8Array | undefined,
  name: string,
  tags: ReadonlyMap<string, string>,
): boolean {
  try {
    const filter = decodeQueryFilter(bytes);
    if (filter === undefined) return false;
    if (filter.kind === "nodes") return filter.names.includes(name);
    return Re2Pattern.parse(filter.expression)?.test(tags.get(filter.tag) ?? "") ?? false;
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return false;
  }
}
