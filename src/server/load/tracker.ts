import { type Clock, getDelayUntilNextPeriodMs } from "../../lib/platform/index.ts";
import { type OutcomeObserver, observeOutcome } from "../../lib/util/async/maybe-async.ts";
import {
  type LoadGroup,
  type LoadRow,
  type MethodName,
  type MethodRequest,
  type ReadOptions,
  RPC_METHODS,
  type RpcBackend,
} from "../../model/index.ts";
import { CallCounter } from "./counter.ts";

/** Rates cover the last one to two periods. */
const PERIOD_MS = 30_000;
const MAX_NAME_LENGTH = 128;

type CallNames = Readonly<Record<LoadGroup, string | undefined>>;

/** Open blocking queries that arrived in a row with the same names, as after a change. */
interface WatchGroup extends OutcomeObserver {
  readonly names: CallNames;
  count: number;
}

/** Returns the accessor ID of the token that an agent's call presents, or `undefined` without ACLs. */
type TokenIdentifier = (secret: string, agent: string, method: MethodName) => string | undefined;

type NameReaders = {
  readonly [M in MethodName]?: (request: MethodRequest<M>) => string | undefined;
};

const PREFIX_READERS: NameReaders = {
  "KV.Get": ({ key }) => getFolder(key),
  "KV.Apply": ({ write }) => getTargetFolder(write),
  "KV.List": ({ prefix }) => getListedFolder(prefix),
  "KV.Keys": ({ prefix }) => getListedFolder(prefix),
  "Txn.Apply": findFirstFolder,
  "Txn.Read": findFirstFolder,
  "Changes.Read": ({ subject }) =>
    subject.kind === "kv" ? getListedFolder(subject.prefix) : undefined,
};

const SERVICE_READERS: NameReaders = {
  "Health.ServiceNodes": ({ service }) => service,
  "Catalog.ServiceNodes": ({ service }) => service,
  "Changes.Read": ({ subject }) => (subject.kind === "service" ? subject.service : undefined),
};

/** Counts the calls that enter the cluster at this server. It keeps no token's secret. */
export class LoadTracker implements Disposable {
  readonly #clock: Clock;
  readonly #identifyToken: TokenIdentifier;
  readonly #counters: Readonly<Record<LoadGroup, CallCounter>> = {
    Tokens: new CallCounter(),
    Agents: new CallCounter(),
    Prefixes: new CallCounter(),
    Services: new CallCounter(),
  };
  /** At most one entry for each open blocking query, whose number the servers limit. */
  readonly #watches = new Set<WatchGroup>();
  #lastWatch: WatchGroup | undefined;
  #countedSince: number;
  #timer: Disposable;

  constructor(clock: Clock, identifyToken: TokenIdentifier) {
    this.#clock = clock;
    this.#identifyToken = identifyToken;
    this.#countedSince = clock.now();
    this.#timer = this.#beginPeriod();
  }

  /** Returns a backend whose calls count for the named agent. */
  track(backend: RpcBackend, agent: string): RpcBackend {
    const Agents = agent.slice(0, MAX_NAME_LENGTH);
    const counters = this.#counters;
    return {
      ...backend,
      call: (method, request, onCancel) => {
        const { options } = request as { readonly options?: Partial<ReadOptions> };
        const { isReadOnly, canBlock } = RPC_METHODS[method];
        const Tokens = options && this.#identifyToken(options.token ?? "", Agents, method);
        const Prefixes = PREFIX_READERS[method]?.(request);
        const Services = SERVICE_READERS[method]?.(request)?.slice(0, MAX_NAME_LENGTH);
        counters.Tokens.add(Tokens, isReadOnly);
        counters.Agents.add(Agents, isReadOnly);
        counters.Prefixes.add(Prefixes, isReadOnly);
        counters.Services.add(Services, isReadOnly);
        if (!canBlock || !options?.minIndex) return backend.call(method, request, onCancel);
        const group = this.#openWatch({ Tokens, Agents, Prefixes, Services });
        return observeOutcome(() => backend.call(method, request, onCancel), group);
      },
    };
  }

  /** Yields a group's counts and watches. The caller adds up the rows that have the same name. */
  *listRows(group: LoadGroup): Generator<LoadRow> {
    const seconds = Math.max(1, (this.#clock.now() - this.#countedSince) / 1_000);
    for (const [Name, { reads, writes }] of this.#counters[group].list())
      yield { Name, Reads: reads / seconds, Writes: writes / seconds, Watches: 0 };
    for (const { names, count: Watches } of [...this.#watches]) {
      const Name = names[group];
      if (Name !== undefined && Watches > 0) yield { Name, Reads: 0, Writes: 0, Watches };
    }
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #openWatch(names: CallNames): WatchGroup {
    const last = this.#lastWatch;
    const group = last && haveSameNames(last.names, names) ? last : this.#createGroup(names);
    if (group.count++ === 0) this.#watches.add(group);
    this.#lastWatch = group;
    return group;
  }

  #createGroup(names: CallNames): WatchGroup {
    const done = (): void => {
      if (--group.count === 0) this.#watches.delete(group);
    };
    const group = { names, count: 0, done, failed: done };
    return group;
  }

  #beginPeriod(): Disposable {
    const startedAt = this.#clock.now();
    return this.#clock.after(getDelayUntilNextPeriodMs(startedAt, PERIOD_MS), () => {
      for (const counter of Object.values(this.#counters)) counter.rotate();
      this.#countedSince = startedAt;
      this.#timer = this.#beginPeriod();
    });
  }
}

function haveSameNames(a: CallNames, b: CallNames): boolean {
  const isSameCaller = a.Tokens === b.Tokens && a.Agents === b.Agents;
  return isSameCaller && a.Prefixes === b.Prefixes && a.Services === b.Services;
}

/** Returns up to two folders of a key, without its last part, which is often an ID. */
function getFolder(key: string): string {
  const first = key.indexOf("/") + 1;
  return key.slice(0, Math.min(key.indexOf("/", first) + 1 || first, MAX_NAME_LENGTH));
}

function findFirstFolder({ ops }: Pick<MethodRequest<"Txn.Apply">, "ops">): string | undefined {
  const first = ops.find((each) => each.kind === "kv");
  return first && getTargetFolder(first.op);
}

function getTargetFolder(op: { readonly key: string } | { readonly prefix: string }): string {
  return "key" in op ? getFolder(op.key) : getListedFolder(op.prefix);
}

function getListedFolder(prefix: string): string {
  return getFolder(prefix) || prefix.slice(0, MAX_NAME_LENGTH);
}
