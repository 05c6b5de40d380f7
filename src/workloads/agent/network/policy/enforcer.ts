import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import {
  type Clock,
  type FileSystem,
  type JobSupervisor,
  type Logger,
  type ProcessRunner,
  sleepUnlessAborted,
  TimeSlicer,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../../lib/util/async/abort.ts";
import { Backoff } from "../../../../lib/util/async/backoff.ts";
import { getErrorMessage, KvorumError } from "../../../../lib/util/errors.ts";
import type { Scope } from "../../../../lib/util/scope.ts";
import type {
  PolicyUpdate,
  PolicyUpdateRequest,
  TaskRow,
} from "../../../../model/workload/index.ts";
import {
  EMPTY_IPTABLES_RULE_SET,
  Firewall,
  type IptablesRuleSet,
  type IptablesTables,
  planIptablesChanges,
  Reconciler,
} from "../host/index.ts";
import { DISPATCH_CHAINS, isPolicyChain } from "./chains.ts";
import { type Isolation, PolicyCompiler } from "./compiler.ts";
import { GatewayTracker, type LocalEndpoints } from "./gateway.ts";
import {
  buildGatewayRules,
  buildIpv6Rules,
  buildOverlayRules,
  type GatewayState,
} from "./rule-sets.ts";

/** Duration of a long poll. It is shorter than the timeout of a call to the leader. */
const POLL_WAIT_MS = 10_000;
const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 5_000;
/** Interval at which the engine is asked for the gateway address of a starting pod. */
const GATEWAY_POLL_INTERVAL_MS = 50;
/** The kernel has this file unless it was built or booted without IPv6. */
const IPV6_INTERFACES_PATH = "/proc/net/if_inet6";

/** The cluster and the engine that a node's policy rules depend on. */
export interface PolicySource {
  readonly nodeId: string;
  readonly engine: DockerClient;
  /** The node's name servers, which pods use for names outside the cluster. */
  readonly nameServers: readonly string[];
  /** Forwards published ports to the pods' addresses on the gateway bridge. */
  readonly traffic: {
    readonly needsPodGateways: boolean;
    setPodGateways(pods: GatewayState["pods"]): Promise<void>;
  };
  fetch(request: PolicyUpdateRequest): Promise<PolicyUpdate>;
}

export interface NetworkPolicyEnforcerOptions {
  readonly clock: Clock;
  readonly files: Pick<FileSystem, "read">;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  readonly processes: ProcessRunner;
  /** Name of the network namespace with the pod network's bridge. */
  readonly namespace: string;
  readonly endpoints: LocalEndpoints;
  /** Reports whether iptables sees bridged packets in that namespace. */
  filtersBridges(): boolean;
}

/**
 * Enforces network policies for this node's pods while the node is in one cluster. The rules stay
 * when the agent stops, and a new agent leaves them alone until the leader has responded.
 */
export class NetworkPolicyEnforcer {
  readonly #scope: Scope;
  readonly #options: NetworkPolicyEnforcerOptions;
  readonly #source: PolicySource;
  readonly #compiler: PolicyCompiler;
  readonly #gateway: GatewayTracker;
  readonly #overlayFirewall: Firewall;
  readonly #firewalls: Readonly<Record<"overlay" | "host" | "ipv6", PolicyFirewall>>;
  readonly #rules: Reconciler;
  /** Reads gateway addresses. It is apart from `#rules`, for which the engine may be waiting. */
  readonly #locator: Reconciler;
  /** Updates for the next pass. The long poll and `admit` each add one, and wait for that pass. */
  readonly #updates: PolicyUpdate[] = [];
  /** The newest update that was received, and the store index that the last pass applied. */
  #received: Pick<PolicyUpdate, "version" | "index"> = { version: "", index: -1 };
  #appliedIndex = -1;
  /** IDs of local pods that the cluster has removed, but whose containers may still run. */
  readonly #departed = new Set<string>();
  /** IDs of the isolated pods that no longer exist, according to the last update. */
  #gone: ReadonlySet<string> = new Set();
  #isolations: readonly Isolation[] = [];
  #fetching: Promise<void> | undefined;
  #isWatching = false;

  constructor(scope: Scope, options: NetworkPolicyEnforcerOptions, source: PolicySource) {
    const { clock, logger, processes, namespace } = options;
    this.#scope = scope;
    this.#options = options;
    this.#source = source;
    this.#compiler = new PolicyCompiler(source.nodeId);
    this.#gateway = new GatewayTracker(options.endpoints);
    const firewall = { processes, program: "iptables", owns: isPolicyChain } as const;
    this.#overlayFirewall = new Firewall({ ...firewall, namespace });
    this.#firewalls = {
      overlay: new PolicyFirewall(this.#overlayFirewall),
      host: new PolicyFirewall(new Firewall(firewall)),
      ipv6: new PolicyFirewall(new Firewall({ ...firewall, program: "ip6tables" })),
    };
    this.#rules = scope.use(
      new Reconciler({
        clock,
        logger,
        jobs: options.jobs,
        subject: "the rules of network policies",
        reconcile: ({ verify }) => this.#writeRules(verify),
      }),
    );
    this.#locator = scope.use(
      new Reconciler({
        clock,
        logger,
        jobs: options.jobs,
        subject: "the gateway addresses of isolated pods",
        reconcile: () => this.#locate(),
      }),
    );
  }

  /** Follows the cluster's policies from now on. A node without the pod network never needs to. */
  watch(): void {
    if (this.#isWatching || this.#scope.closed) return;
    this.#isWatching = true;
    this.locatePods();
    this.#scope.spawn("network policies", (signal) => this.#watch(signal));
  }

  /** Removes the rules of a previous run, unless this node is following the policies. */
  removeLeftovers(): void {
    if (this.#isWatching || this.#appliedIndex >= 0) return;
    this.#updates.push({ version: "", index: 0, isComplete: true, entries: [], removed: [] });
    void this.#rules.request();
  }

  /**
   * Resolves once every policy that is older than a pod applies to it. Rejects with code
   * `unavailable` if the policies are unknown or cannot be enforced.
   */
  async admit(task: Pick<TaskRow, "id" | "createIndex" | "status">): Promise<void> {
    this.watch();
    const { entries } = this.#compiler;
    const isCovered = (): boolean => !this.#hasPolicies || entries.has(task.id);
    const isKnown = (): boolean => this.#appliedIndex >= task.createIndex && isCovered();
    try {
      // The first request may be a shared one that was sent before the task was assigned.
      for (let tries = 0; tries < 2 && !isKnown(); tries++) {
        this.#fetching ??= this.#fetch(0).finally(() => (this.#fetching = undefined));
        await this.#fetching;
      }
    } catch (error) {
      crashOnBug(error);
      // Without a leader, a container may restart on a node that has never isolated a pod.
      if (task.status.state === "running" && !(await this.#hasRules())) return;
      throw createUnenforcedError(getErrorMessage(error));
    }
    if (!isCovered()) throw createUnenforcedError("the leader does not list the pod");
    await this.#rules.request();
    if (this.#scope.closed) throw createUnenforcedError("the agent is stopping");
    const member = entries.get(task.id);
    if (member?.kind !== "member" || !this.#isIsolated(member.address)) return;
    await this.#locator.request();
    this.#checkEnforced();
  }

  /**
   * Prepares for a container that has joined the pod network and is about to get a gateway address.
   * Rejects with code `unavailable` if it is an isolated pod whose rules could not be written.
   */
  async join(endpointId: string, address: string): Promise<void> {
    this.#gateway.expect(endpointId, address);
    if (!this.#isIsolated(address)) return;
    await this.#rules.request();
    this.#checkEnforced();
    void this.#locator.request();
  }

  /** Removes the rules for a detached container, before the engine reuses its gateway address. */
  async leave(): Promise<void> {
    if (this.#isolations.length > 0) await this.#rules.request();
    await this.#announceGateways();
  }

  /** Reads the pods' gateway addresses in the background, and passes them to the router. */
  locatePods(): void {
    void this.#locator.request();
  }

  #announceGateways(): Promise<void> {
    return this.#source.traffic.setPodGateways(this.#gateway.getState()?.pods ?? new Map());
  }

  /** Whether the leader lists any entries, which it does only while a policy exists. */
  get #hasPolicies(): boolean {
    return this.#compiler.entries.size > this.#departed.size;
  }

  #isIsolated(address: string): boolean {
    return this.#isolations.some((isolation) => isolation.address === address);
  }

  #checkEnforced(): void {
    if (!this.#options.filtersBridges())
      throw createUnenforcedError("the node needs iptables and br_netfilter");
    if (this.#gateway.getState() === undefined)
      throw createUnenforcedError(this.#locator.failure ?? "the engine has not responded yet");
    if (this.#rules.failure !== undefined) throw createUnenforcedError(this.#rules.failure);
  }

  async #hasRules(): Promise<boolean> {
    const tables = await this.#overlayFirewall.read().catch(crashOnBug);
    return tables?.["mangle"]?.has(DISPATCH_CHAINS.ingress) === true;
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    const backoff = new Backoff(RETRY_MIN_MS, RETRY_MAX_MS);
    const job = this.#options.jobs.add({ name: "network policy watch", isBlocking: true, signal });
    while (!signal.aborted) {
      try {
        await job.run(() => raceWithAbortSignal(this.#fetch(POLL_WAIT_MS), signal));
        backoff.reset();
      } catch (error) {
        crashOnBug(error);
        if (signal.aborted) return;
        logger.debug("Failed to fetch network policies; retrying", { error });
        await sleepUnlessAborted(clock, backoff.nextMs(), signal);
      }
    }
  }

  async #fetch(waitMs: number): Promise<void> {
    const before = this.#received;
    const isolated = [...new Set(this.#isolations.map(({ podId }) => podId))];
    const update = await this.#source.fetch({ since: before.version, waitMs, isolated });
    // Skip the response if a newer one to a concurrent request has overtaken it.
    if (this.#received === before || update.index >= this.#received.index) {
      this.#received = { version: update.version, index: update.index };
      this.#updates.push(update);
    }
    await this.#rules.request();
  }

  async #writeRules(verify: boolean): Promise<boolean> {
    const updates = this.#updates.splice(0);
    const index = updates.at(-1)?.index ?? this.#appliedIndex;
    if (index < 0) return false;
    const before = new Set(this.#isolations.map(({ address }) => address));
    this.#isolations = await new TimeSlicer(this.#options.clock).drive(this.#compile(updates));
    this.#appliedIndex = index;
    const isolations = this.#isolations;
    if (isolations.some(({ address }) => !before.has(address))) void this.#locator.request();
    const changed = await this.#firewalls.overlay.apply(buildOverlayRules(isolations), verify);
    const gateway = this.#gateway.getState();
    if (gateway === undefined && isolations.length > 0) return changed;
    const hostRules = gateway
      ? buildGatewayRules(isolations, gateway, this.#source.nameServers)
      : EMPTY_IPTABLES_RULE_SET;
    const hostChanged = await this.#firewalls.host.apply(hostRules, verify);
    return (await this.#writeIpv6Rules(gateway, verify)) || hostChanged || changed;
  }

  async #writeIpv6Rules(gateway: GatewayState | undefined, verify: boolean): Promise<boolean> {
    const rules = gateway ? buildIpv6Rules(this.#isolations, gateway) : EMPTY_IPTABLES_RULE_SET;
    // ip6tables fails on a kernel without IPv6, where no IPv6 client can connect anyway.
    if (rules.hooks.length > 0 && !(await this.#options.files.read(IPV6_INTERFACES_PATH)))
      return false;
    return await this.#firewalls.ipv6.apply(rules, verify);
  }

  *#compile(updates: readonly PolicyUpdate[]): Generator<void, readonly Isolation[]> {
    const compiler = this.#compiler;
    for (const { isComplete, entries, removed, gone } of updates) {
      this.#gone = new Set(gone);
      for (const id of isComplete ? compiler.entries.keys() : removed) this.#departed.add(id);
      for (const entry of entries) {
        this.#departed.delete(entry.id);
        yield* compiler.set(entry.id, entry);
        yield;
      }
    }
    // A pod that was deleted by force stays isolated until its container has stopped.
    const running = this.#isolations.length > 0 ? this.#gateway.getState()?.pods : undefined;
    for (const id of this.#departed) {
      const entry = compiler.entries.get(id);
      if (entry?.kind === "member" && running?.has(entry.address) && this.#isLocal(entry)) continue;
      this.#departed.delete(id);
      yield* compiler.set(id, undefined);
    }
    // A restore can remove a pod together with its policies, so a departed pod keeps its rules. A
    // leader without policies lists no pods, so all look departed. It names the gone ones.
    const frozen = [...this.#departed].filter((id) => this.#hasPolicies || this.#gone.has(id));
    return yield* compiler.compile(new Set(frozen));
  }

  #isLocal({ nodeId }: { readonly nodeId: string }): boolean {
    return nodeId === this.#source.nodeId;
  }

  async #locate(): Promise<boolean> {
    if (this.#isolations.length === 0 && !this.#source.traffic.needsPodGateways) return false;
    await this.#gateway.refresh(this.#source.engine);
    await this.#rules.request();
    await this.#announceGateways();
    const starting = this.#gateway.getState()?.starting ?? [];
    if ([...starting].some((address) => this.#isIsolated(address))) {
      await sleepUnlessAborted(this.#options.clock, GATEWAY_POLL_INTERVAL_MS, this.#scope.signal);
      void this.#locator.request();
    }
    return false;
  }
}

function createUnenforcedError(reason: string): KvorumError {
  return new KvorumError("unavailable", `Cannot enforce the pod's network policies: ${reason}`);
}

/** Writes rule sets to a firewall, and reads the kernel's rules only when asked to verify them. */
class PolicyFirewall {
  readonly #firewall: Pick<Firewall, "apply">;
  /** The rules as last written; `undefined` before the first write and after a failed one. */
  #written: IptablesTables | undefined;
  /** Whether this run of the agent has written rules that it has not removed since. */
  #hasRules = false;

  constructor(firewall: Pick<Firewall, "apply">) {
    this.#firewall = firewall;
  }

  /**
   * Applies the rules. Returns true if it restored rules that another program had changed. Fails
   * with code `unavailable`.
   */
  async apply(desired: IptablesRuleSet, verify: boolean): Promise<boolean> {
    const isEmpty = desired.hooks.length === 0;
    const before = this.#written;
    const assumed = verify && !isEmpty ? undefined : before;
    this.#written = undefined;
    let changed = false;
    try {
      changed = await this.#firewall.apply(desired, assumed);
    } catch (error) {
      // An agent without access to the firewall cannot have left rules there.
      if (!isEmpty || this.#hasRules) throw error;
    }
    this.#hasRules = !isEmpty;
    const hooks = desired.hooks.map(({ chain, rule }) => [chain, [rule]] as const);
    this.#written = { mangle: new Map([...(desired.chains["mangle"] ?? []), ...hooks]) };
    // A container that stops changes the desired rules before its own pass is requested.
    return changed && planIptablesChanges(before ?? {}, desired, isPolicyChain).length === 0;
  }
}
