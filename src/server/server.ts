import { KvorumError } from "../lib/util/errors.ts";
import type { Later } from "../lib/util/later.ts";
import { Scope } from "../lib/util/scope.ts";
import { type Backend, METHODS, type MethodName, type RequestOf, type ResponseOf, type Streams } from "../model/index.ts";
import { Access } from "./access/access.ts";
import { NO_ACCESS_CONTROL } from "./access/tokens.ts";
import { consistencyOf, datacenterOf } from "./asked.ts";
import { BlockingQueries } from "./blocking.ts";
import { BootstrapPromises } from "./bootstrap-promises.ts";
import { Cancel, type OnCancel } from "./cancel.ts";
import { onContactLost } from "./contact-lost.ts";
import { Contacts } from "./contacts.ts";
import type { ServerContext } from "./context.ts";
import { noPools } from "./endpoints/pools.ts";
import { QueryExecutions } from "./endpoints/query-execute.ts";
import { isRead } from "./endpoints/reads.ts";
import { Snapshots } from "./endpoints/snapshot.ts";
import { isLocal, type LeaderEndpoint, type LeaderMethodName, type LeaderParts, LOCAL, type LocalMethodName, ON_LEADER } from "./endpoints/table.ts";
import { Forwarder } from "./forward.ts";
import { Founding } from "./founding.ts";
import { keepJournal, newJournal } from "./journal.ts";
import { startDuties } from "./leader/start.ts";
import { Leadership } from "./leadership.ts";
import { type LocalReads, localReads } from "./local-reads.ts";
import { LockAttempts } from "./lock-attempts.ts";
import { LockTurns } from "./lock-turns.ts";
import { LogVersions } from "./log-versions.ts";
import { NO_LOGINS } from "./logins-port.ts";
import { Members } from "./members.ts";
import { serverMeters } from "./meters.ts";
import { normalizeUuids } from "./normalize-uuids.ts";
import type { DatacentersPort, Member, ServerOptions } from "./ports.ts";
import { RaftMembers } from "./raft-members.ts";
import { Reads } from "./reads.ts";

/** A server: answers every method, by itself or by the leader. */
export interface Server extends AsyncDisposable {
  /** For this process: calls go to whoever can answer them. */
  readonly backend: Backend;
  /** The state of this server, at once and as old as it may be. */
  readonly local: LocalReads;
  /** The members as this server sees them. */
  members(): readonly Member[];
  /** Hands the leadership over when this server has it and somebody can take it. */
  handOver(): Promise<void>;
}

/** Joins raft, state and rpc into a server, and answers other servers' calls on `rpc` from now on. */
export function createServer(options: ServerOptions): Server {
  const context = contextOf(options);
  const scope = new Scope((name, error) => context.logger.error("Task failed", { task: name, error: String(error) }));
  scope.defer(() => context.leadership[Symbol.dispose]());
  scope.use(context.logVersions);
  const { settings, platform, rpc, raft } = options;
  const forwarder = new Forwarder({
    leadership: context.leadership,
    deadlines: rpc.deadlines,
    clock: platform.clock,
    random: platform.random,
    holdMs: settings.rpcHoldTimeoutMs,
    forwarded: context.meters.crossForward,
  });
  const blocking = new BlockingQueries({
    deadlines: rpc.deadlines,
    locks: context.lockTurns,
    clock: platform.clock,
    random: platform.random,
    waiting: context.meters.blocking,
    generation: () => context.state.generation,
    defaultWaitMs: settings.defaultQueryTimeMs,
    maxWaitMs: settings.maxQueryTimeMs,
  });
  scope.defer(() => blocking.close());
  scope.defer(() => forwarder.close());
  scope.use(
    raft.onLeadership(() => {
      if (!context.leadership.isLeader) blocking.lost("leadership");
    }),
  );
  scope.use(onContactLost(raft, platform.clock, () => blocking.lost("contact")));
  scope.use(keepJournal(context, options));
  const parts = startDuties(context, options, scope);
  const reads = new Reads({
    state: context.state,
    raft,
    rpc,
    clock: platform.clock,
    leadership: context.leadership,
    forwarder,
    blocking,
    meters: context.meters,
    access: context.access,
  });
  const executions = new QueryExecutions(context, reads, options.datacenters);
  const answers = new Answers({
    datacenters: options.datacenters,
    parts,
    reads,
    forwarder,
    snapshots: new Snapshots(parts, reads, options.spoolFolder ?? "/tmp"),
    executions,
  });
  rpc.serve(answers.backend(true), answers.backend(false));
  scope.use(new Contacts(context, options.joins));
  scope.use(new Founding(context, options.expect ?? 0));
  return {
    backend: answers.backend(false),
    local: localReads(context, () => reads.contact(), executions),
    members: () => context.members.members(),
    handOver: () => handOver(context),
    [Symbol.asyncDispose]: () => scope[Symbol.asyncDispose](),
  };
}

function contextOf({ settings, platform, raft, rpc, hub, members, pools, logins }: ServerOptions): ServerContext {
  const leadership = new Leadership(raft);
  const { clock } = platform;
  const inRaft = new RaftMembers({ raft, state: hub.state, leadership, clock, failedAfterMs: settings.failedAfterMs });
  return {
    settings,
    platform,
    logger: platform.log.logger.named("server"),
    meters: serverMeters(platform.metrics),
    raft,
    rpc,
    state: hub.state,
    leadership,
    lockAttempts: new LockAttempts(),
    lockTurns: new LockTurns({ clock, deadlines: rpc.deadlines }),
    lockDelays: hub.lockDelays,
    members: new Members({ raft, inRaft, pool: members }),
    promises: new BootstrapPromises(raft, clock),
    pools: pools ?? noPools(settings.datacenter),
    access: new Access({ state: hub.state, settings: settings.access ?? NO_ACCESS_CONTROL, wall: () => clock.wall() }),
    logins: logins ?? NO_LOGINS,
    journal: newJournal({ settings, platform }),
    logVersions: new LogVersions(raft, hub.state),
  };
}

async function handOver(context: ServerContext): Promise<void> {
  const { id, configuration } = context.raft.status();
  if (!context.leadership.isLeader || !configuration.servers.some((server) => server.id !== id && server.suffrage === "voter")) return;
  context.logger.info("Transferring leadership");
  await context.raft.transferLeadership();
}

interface AnswersParts {
  readonly datacenters: DatacentersPort | undefined;
  readonly parts: LeaderParts;
  readonly reads: Reads;
  readonly forwarder: Forwarder;
  readonly snapshots: Snapshots;
  readonly executions: QueryExecutions;
}

/** Takes each method to its place. */
class Answers {
  readonly #datacenters: DatacentersPort | undefined;
  readonly #parts: LeaderParts;
  readonly #reads: Reads;
  readonly #forwarder: Forwarder;
  readonly #snapshots: Snapshots;
  readonly #executions: QueryExecutions;

  constructor(options: AnswersParts) {
    this.#datacenters = options.datacenters;
    this.#parts = options.parts;
    this.#reads = options.reads;
    this.#forwarder = options.forwarder;
    this.#snapshots = options.snapshots;
    this.#executions = options.executions;
  }

  /** `forwarded`: for other servers of the cluster, whose calls are not sent on once more; clients' and other datacenters' are. */
  backend(forwarded: boolean): Backend {
    return {
      call: (method, raw, onCancel) => {
        const request = normalizeUuids(method, raw);
        return (forwarded ? undefined : this.#look(method, request, onCancel)) ?? this.#call(method, request, onCancel, forwarded);
      },
      saveSnapshot: (request) => this.#saveSnapshot(request, forwarded),
      restoreSnapshot: (request) => this.#restoreSnapshot(request, forwarded),
    };
  }

  async #call<M extends MethodName>(method: M, request: RequestOf<M>, onCancel: OnCancel, forwarded: boolean): Promise<ResponseOf<M>> {
    const elsewhere = this.#elsewhere(datacenterOf(request));
    if (elsewhere !== undefined) return elsewhere.call(method, request, onCancel);
    // The tables give each method's own answer; TypeScript loses the thread where the method is narrowed.
    if (isRead(method)) return this.#reads.answer(method, request as RequestOf<typeof method>, onCancel, forwarded) as Promise<ResponseOf<M>>;
    if (method === "Query.Execute") return this.#executions.execute(request as RequestOf<"Query.Execute">, onCancel) as Promise<ResponseOf<M>>;
    if (isLocal(method)) return (await this.#local(method, request as RequestOf<typeof method>)) as ResponseOf<M>;
    return this.#onLeader(method as LeaderMethodName, request as RequestOf<LeaderMethodName>, onCancel, forwarded) as Promise<ResponseOf<M>>;
  }

  /** What this server can answer by itself, without a promise; `undefined`: it is for `#call`. */
  #look<M extends MethodName>(method: M, request: RequestOf<M>, onCancel: OnCancel): ResponseOf<M> | Later<ResponseOf<M>> | undefined {
    if (!isRead(method) || this.#elsewhere(datacenterOf(request)) !== undefined) return undefined;
    // As in `#call`.
    return this.#reads.look(method, request as RequestOf<typeof method>, onCancel) as ResponseOf<M> | Later<ResponseOf<M>> | undefined;
  }

  /** Whoever answers for another datacenter; `undefined` for this one. Throws `unknown-datacenter`. */
  #elsewhere(datacenter: string): Backend | undefined {
    if (datacenter === "" || datacenter === this.#parts.context.settings.datacenter) return undefined;
    if (this.#datacenters === undefined) throw new KvorumError("unknown-datacenter", "No path to datacenter");
    return this.#datacenters.of(datacenter);
  }

  async #local<M extends LocalMethodName>(method: M, request: RequestOf<M>): Promise<ResponseOf<M>> {
    const { context } = this.#parts;
    return context.access.call(method, request, () => LOCAL[method](context, request));
  }

  async #onLeader<M extends LeaderMethodName>(method: M, request: RequestOf<M>, onCancel: OnCancel, forwarded: boolean): Promise<ResponseOf<M>> {
    const { context } = this.#parts;
    const { looks } = METHODS[method];
    if (forwarded) return this.#lead(method, request);
    if (looks && method !== "Operator.AutopilotHealth" && consistencyOf(request) === "stale")
      return context.access.call(method, request, () => ON_LEADER[method](this.#parts, request));
    if (context.leadership.isLeader && onCancel === undefined) {
      try {
        return await this.#lead(method, request);
      } catch (error) {
        // Nothing was done: the forwarder finds the new leader.
        if (!(error instanceof KvorumError) || error.code !== "not-leader") throw error;
      }
    }
    const cancel = new Cancel();
    onCancel?.(cancel.fire);
    return this.#forwarder.run({
      here: () => this.#lead(method, request),
      there: (leader, onCancelThere) => context.rpc.call(leader, method, request, { onCancel: onCancelThere }),
      reads: looks,
      cancel,
    });
  }

  async #lead<M extends LeaderMethodName>(method: M, request: RequestOf<M>): Promise<ResponseOf<M>> {
    if (!this.#parts.context.leadership.isLeader) throw new KvorumError("not-leader", "Not the leader");
    const endpoint: LeaderEndpoint<M> = ON_LEADER[method];
    return this.#parts.context.access.call(method, request, () => endpoint(this.#parts, request));
  }

  async #saveSnapshot(request: Streams["Snapshot.Save"]["request"], forwarded: boolean): Promise<Streams["Snapshot.Save"]["response"]> {
    const { context } = this.#parts;
    const elsewhere = this.#elsewhere(request.options.datacenter);
    if (elsewhere !== undefined) return elsewhere.saveSnapshot(request);
    if (forwarded || request.options.consistency === "stale") return this.#snapshots.save(request);
    return this.#forwarder.run({
      here: () => this.#snapshots.save(request),
      there: (leader) => context.rpc.saveSnapshot(leader, request),
      reads: true,
      plain: true,
      cancel: new Cancel(),
    });
  }

  async #restoreSnapshot(request: Streams["Snapshot.Restore"]["request"], forwarded: boolean): Promise<void> {
    const { context } = this.#parts;
    const elsewhere = this.#elsewhere(request.options.datacenter);
    if (elsewhere !== undefined) return elsewhere.restoreSnapshot(request);
    if (forwarded) return this.#snapshots.restore(request);
    // A body can be read once only: the leader is awaited first, and nothing is tried again.
    const place = await this.#forwarder.run<"here" | Parameters<typeof context.rpc.restoreSnapshot>[0]>({
      here: async () => "here",
      there: async (leader) => leader,
      reads: true,
      cancel: new Cancel(),
    });
    return place === "here" ? this.#snapshots.restore(request) : context.rpc.restoreSnapshot(place, request);
  }
}
