import { isDeepStrictEqual } from "node:util";
import {
  type Clock,
  type FileSystem,
  type JobSupervisor,
  type Logger,
  type ProcessRunner,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../../lib/util/async/abort.ts";
import { coalesceConcurrentCalls } from "../../../../lib/util/async/coalesce-runs.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getErrorMessage, KvorumError } from "../../../../lib/util/errors.ts";
import { stripPrefixLength } from "../../../../lib/util/net/subnet.ts";
import type { Scope } from "../../../../lib/util/scope.ts";
import {
  listTaskPortKeys,
  type NodeNetworks,
  type StaleNodesResponse,
  type TaskWithPorts,
} from "../../../../model/workload/index.ts";
import { Firewall, type IptablesRuleSet, ignoreCommandFailure, Reconciler } from "../host/index.ts";
import { buildAddressRules, buildPortRules, type FencedNode, isFenceChain } from "./rules.ts";

/** The pause between two polls for the recovery of stale nodes. */
const POLL_PAUSE_MS = 250;
/** Bounds the remembered ports, which accumulate if containers restart while no leader responds. */
const MAX_KNOWN_PORTS = 16_384;

export interface StaleNodeFenceOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly files: FileSystem;
  readonly processes: ProcessRunner;
  readonly logger: Logger;
  /** The file that keeps the state across restarts. */
  readonly file: string;
  /** Name of the overlay namespace, if the node has one. */
  readonly namespace: string | undefined;
  fetch(awaited: readonly string[]): Promise<StaleNodesResponse>;
}

interface FenceState {
  /** The keys of the task ports to which other nodes may route, oldest first. */
  readonly ports: readonly string[];
  readonly nodes: readonly FencedNode[];
}

const EMPTY_STATE: FenceState = { ports: [], nodes: [] };

/** Blocks nodes with outdated routes from this node's reused addresses and task ports. */
export class StaleNodeFence {
  readonly #scope: Scope;
  readonly #options: StaleNodeFenceOptions;
  readonly #rules: Reconciler;
  #state: FenceState;
  #saved: FenceState;
  /** The rules of a previous run stay unchanged until the ports and the networks are known. */
  #heldPorts: ReadonlySet<string> | undefined;
  #networks: NodeNetworks["networks"] | undefined;
  /** The rules last written to each firewall. */
  readonly #written = new Map<string, IptablesRuleSet>();
  /** Whether the leader has responded in this run. Before, a node may have caught up unnoticed. */
  #hasResponse = false;
  /** The addresses that the next check admits. */
  readonly #newAddresses: string[] = [];
  /** Resolves after a check that started after this call. */
  readonly #requestCheck = coalesceConcurrentCalls(() => this.#check());
  #isWatching = false;
  #isCleared = false;

  private constructor(scope: Scope, options: StaleNodeFenceOptions, state: FenceState) {
    this.#scope = scope;
    this.#options = options;
    this.#state = state;
    this.#saved = state;
    this.#rules = scope.use(
      new Reconciler({
        ...options,
        subject: "the rules against stale nodes",
        isBestEffort: options.namespace === undefined,
        reconcile: async ({ verify }) => {
          try {
            return await this.#writeRules(verify);
          } finally {
            await this.#save();
          }
        },
      }),
    );
  }

  /** Continues from the saved state. The rules stay when the scope closes. */
  static async open(scope: Scope, options: StaleNodeFenceOptions): Promise<StaleNodeFence> {
    return new StaleNodeFence(scope, options, await readState(options));
  }

  /**
   * Resolves once a task or container may use its new overlay addresses and any free port. Rejects
   * with code `unavailable` if the leader does not respond. A failure of iptables is only logged.
   */
  async admit(addresses: readonly string[]): Promise<void> {
    const fenced = this.#options.namespace === undefined ? [] : addresses.map(stripPrefixLength);
    this.#newAddresses.push(...fenced);
    if (fenced.length > 0 || this.#hasReleasedPorts) await this.#requestCheck();
    else if (this.#state.nodes.length > 0) await this.#rules.request();
  }

  /** Sets the tasks that hold ports on this node. */
  setTasks(tasks: readonly TaskWithPorts[]): void {
    const held = tasks.flatMap(listTaskPortKeys);
    if (this.#isCleared || (this.#heldPorts && deepEqual(held, [...this.#heldPorts]))) return;
    this.#heldPorts = new Set(held);
    const released = this.#state.ports.filter((key) => !this.#heldPorts?.has(key));
    this.#state = { ...this.#state, ports: [...released, ...held].slice(-MAX_KNOWN_PORTS) };
    void this.#rules.request();
    this.#startWatch();
  }

  /** Sets the members of the overlay networks. Await this before the kernel learns of them. */
  async setNetworks({ networks }: NodeNetworks): Promise<void> {
    this.#networks = networks;
    if (this.#state.nodes.length > 0) await this.#rules.request();
  }

  /** Removes the rules for good. Call this once the node's tasks have stopped. */
  async clear(): Promise<void> {
    this.#isCleared = true;
    this.#state = EMPTY_STATE;
    await this.#rules.request();
  }

  get #hasReleasedPorts(): boolean {
    return this.#state.ports.some((key) => !this.#heldPorts?.has(key));
  }

  async #check(): Promise<void> {
    const admitted = this.#newAddresses.splice(0);
    const released = new Set(this.#state.ports.filter((key) => !this.#heldPorts?.has(key)));
    const response = await this.#fetch([]);
    if (this.#isCleared) return;
    const inUse = new Set(response.inUse);
    const { ports, nodes: before } = this.#state;
    const nodes = response.nodes.map(({ id, address }): FencedNode => {
      const old = before.find((node) => node.id === id);
      const kept = old?.addresses.filter((one) => inUse.has(one)) ?? [];
      // A node learns of no more ports while it is stale.
      const learned = old !== undefined && this.#hasResponse ? [] : ports;
      return {
        id,
        address,
        addresses: [...new Set([...kept, ...admitted])],
        ports: [...new Set([...(old?.ports ?? []), ...learned])].slice(0, MAX_KNOWN_PORTS),
      };
    });
    const isForgotten = (key: string): boolean =>
      released.has(key) && !inUse.has(key) && !this.#heldPorts?.has(key);
    this.#state = { nodes, ports: ports.filter((key) => !isForgotten(key)) };
    this.#hasResponse = true;
    const written = this.#rules.request();
    this.#startWatch();
    if (nodes.length > 0) await written;
  }

  async #fetch(awaited: readonly string[]): Promise<StaleNodesResponse> {
    try {
      return await raceWithAbortSignal(this.#options.fetch(awaited), this.#scope.signal);
    } catch (error) {
      if (!this.#scope.signal.aborted) crashOnBug(error);
      throw new KvorumError(
        "unavailable",
        `Cannot check for nodes with outdated routes: ${getErrorMessage(error)}`,
      );
    }
  }

  get #needsWatch(): boolean {
    return !this.#scope.closed && (this.#state.nodes.length > 0 || this.#hasReleasedPorts);
  }

  /**
   * Lifts the fences of nodes that catch up. Also fences released ports ahead of time, for programs
   * that take them without calling `admit`.
   */
  #startWatch(): void {
    if (this.#isWatching || !this.#needsWatch) return;
    this.#isWatching = true;
    this.#scope.spawn("stale nodes", async (signal) => {
      while (this.#needsWatch) {
        await sleepUnlessAborted(this.#options.clock, POLL_PAUSE_MS, signal);
        if (this.#needsWatch) await this.#poll().catch(crashOnBug);
      }
      this.#isWatching = false;
    });
  }

  async #poll(): Promise<void> {
    if (!this.#hasReleasedPorts) {
      const fenced = this.#state.nodes.map(({ id }) => id);
      // This response is only a hint, because a later check may have overtaken it.
      const stale = (await this.#fetch(fenced)).nodes.map(({ id }) => id);
      if (deepEqual(stale, fenced)) return;
    }
    await this.#requestCheck();
  }

  async #writeRules(verify: boolean): Promise<boolean> {
    const { nodes } = this.#state;
    const { namespace } = this.#options;
    const held = nodes.length === 0 ? new Set<string>() : this.#heldPorts;
    const networks = nodes.length === 0 ? [] : this.#networks;
    const changes: boolean[] = [];
    if (networks !== undefined && namespace !== undefined) {
      const rules = buildAddressRules(nodes, networks);
      changes.push(await this.#apply({ program: "iptables", namespace }, rules, verify));
    }
    if (held !== undefined)
      changes.push(
        await this.#apply({ program: "iptables" }, buildPortRules(nodes, held, 4), verify),
        await this.#apply({ program: "ip6tables" }, buildPortRules(nodes, held, 6), verify),
      );
    return changes.includes(true);
  }

  /** Updates one firewall. After the first pass, runs no command while it needs no rule. */
  async #apply(
    target: { readonly program: "iptables" | "ip6tables"; readonly namespace?: string },
    rules: IptablesRuleSet,
    verify: boolean,
  ): Promise<boolean> {
    const name = target.namespace ?? target.program;
    const before = this.#written.get(name);
    const isEmpty = rules.hooks.length === 0;
    if (isDeepStrictEqual(before, rules) && (isEmpty || !verify)) return false;
    const { processes } = this.#options;
    const firewall = new Firewall({ ...target, processes, owns: isFenceChain });
    let changed = false;
    if (before !== undefined || !isEmpty) changed = await firewall.apply(rules);
    // An agent without access to this firewall cannot have left rules there.
    else await firewall.apply(rules).catch(ignoreCommandFailure);
    this.#written.set(name, rules);
    return changed;
  }

  async #save(): Promise<void> {
    const state = this.#state;
    if (deepEqual(state, this.#saved)) return;
    await this.#options.files.replace(this.#options.file, Buffer.from(JSON.stringify(state)));
    this.#saved = state;
  }
}

/** Returns the saved state, or an empty one if the file is missing or corrupt. */
async function readState({ files, file, logger }: StaleNodeFenceOptions): Promise<FenceState> {
  try {
    const text = (await files.read(file))?.toString("utf8") ?? "{}";
    return { ...EMPTY_STATE, ...JSON.parse(text) };
  } catch (error) {
    if (!(error instanceof SyntaxError)) crashOnBug(error);
    logger.warn("Failed to read the list of stale nodes", { file, error });
    return EMPTY_STATE;
  }
}
