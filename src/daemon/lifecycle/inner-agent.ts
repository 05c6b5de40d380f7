import { passBugs } from "../../lib/util/assert.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { createOrchestrator } from "../../orchestrator/index.ts";
import type { Override, RuntimeConfig } from "../config/index.ts";
import { type Introduced, introduce, type NodeOptions, type RunningClient, type RunningNode, type StopReason, startAgent } from "../roles/index.ts";
import type { MembershipState } from "./membership.ts";
import { joinsByItself, overrideOf } from "./override.ts";

export interface InnerOptions extends Omit<NodeOptions, "config" | "readConfig" | "orchestrator" | "identity"> {
  /** Reads files and flags anew. Throws `config` when they are at fault. */
  readonly readConfig: (override: Override | undefined) => Promise<RuntimeConfig>;
  /** Where `auto_config` finds its token if no setting has it. */
  readonly environment?: { readonly env: Readonly<Record<string, string | undefined>> };
}

/** A change of what the agent is. */
export interface Change {
  readonly state: MembershipState;
  /** Says goodbye to the cluster it is in first. */
  readonly leaves: boolean;
  /** Done while no agent runs and nobody has the data directory. */
  readonly between?: () => Promise<void>;
  /** Reverts `between` if the change fails, before the previous agent starts again. */
  readonly undo?: () => Promise<void>;
}

/**
 * The agent inside the process: a server or a client as `startAgent` makes it. It can be stopped and started anew as something else, with the same addresses,
 * while the process and what it has besides go on.
 */
export class InnerAgent implements AsyncDisposable {
  /** Resolves when the agent has stopped for good. */
  readonly stopped: Promise<StopReason>;
  readonly #options: InnerOptions;
  readonly #listeners = new Set<(agent: RunningNode | RunningClient) => Disposable>();
  #agent: RunningNode | RunningClient;
  #state: MembershipState;
  #attached: Disposable[] = [];
  #changing = false;
  #stop: (reason: StopReason) => void = () => undefined;

  private constructor(options: InnerOptions, state: MembershipState, agent: RunningNode | RunningClient) {
    this.#options = options;
    this.#state = state;
    this.#agent = agent;
    this.stopped = new Promise((resolve) => {
      this.#stop = resolve;
    });
    this.#follow(agent);
  }

  /** `id`: who it is, where it cannot find that out itself. Rejects as `startAgent` does. */
  static async start(options: InnerOptions, state: MembershipState, id: string): Promise<InnerAgent> {
    return new InnerAgent(options, state, await begin(options, state, { id }));
  }

  get agent(): RunningNode | RunningClient {
    return this.#agent;
  }

  get state(): MembershipState {
    return this.#state;
  }

  /** Whether the agent is between two lives. */
  get changing(): boolean {
    return this.#changing;
  }

  /** Whether it is a member of a cluster, or on its way to be one. */
  get joined(): boolean {
    if (typeof this.#state === "object" || this.#state === "locked") return true;
    if (joinsByItself(this.#agent.config)) return true;
    return "knownServers" in this.#agent && this.#agent.knownServers() > 0;
  }

  /** Calls with the agent there is, and with each one that follows it; what it gives is disposed before that agent stops. */
  onAgent(attach: (agent: RunningNode | RunningClient) => Disposable): void {
    this.#listeners.add(attach);
    this.#attached.push(attach(this.#agent));
  }

  /** Notes that the standing is described otherwise now, without an effect on the agent that runs. */
  describe(state: MembershipState): void {
    this.#state = state;
  }

  /** Makes the agent something else. When it cannot start that way it is what it was before, and the promise rejects with the reason; with `unavailable` when a signal has ended it meanwhile. */
  async change(change: Change): Promise<void> {
    const before = this.#state;
    this.#changing = true;
    let ended: StopReason | undefined;
    // The agent hears signals while it runs. One that comes between two lives would end the process in the middle of its work.
    using _signals = this.#options.platform.signals?.onSignal((signal) => {
      if (signal !== "SIGHUP") ended = signal === "SIGINT" ? "interrupt" : "terminate";
    });
    try {
      await this.#end(change.leaves);
      await change.between?.();
      await this.#begin(change.state);
    } catch (error) {
      const { logger } = this.#options.platform.log;
      logger.error("Cannot start in the new role; going back", { error: messageOf(error) });
      await change.undo?.().catch((failure: unknown) => {
        passBugs(failure);
        logger.error("Failed to revert the data directory", { error: messageOf(failure) });
      });
      await this.#begin(before);
      throw error;
    } finally {
      this.#changing = false;
      if (ended !== undefined) await this.#stopFor(ended);
    }
    if (ended !== undefined) throw new KvorumError("unavailable", "The agent is stopping");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#detach();
    await this.#agent[Symbol.asyncDispose]();
  }

  async #stopFor(reason: StopReason): Promise<void> {
    await this[Symbol.asyncDispose]();
    this.#stop(reason);
  }

  async #end(leaves: boolean): Promise<void> {
    this.#detach();
    if (leaves) await this.#agent.leave();
    await this.#agent[Symbol.asyncDispose]();
  }

  async #begin(state: MembershipState): Promise<void> {
    this.#agent = await begin(this.#options, state, { id: this.#agent.id });
    this.#state = state;
    this.#follow(this.#agent);
    this.#attached = [...this.#listeners].map((attach) => attach(this.#agent));
  }

  #detach(): void {
    for (const attached of this.#attached) attached[Symbol.dispose]();
    this.#attached = [];
  }

  #follow(agent: RunningNode | RunningClient): void {
    void agent.stopped.then((reason) => {
      if (!this.#changing && this.#agent === agent) this.#stop(reason);
    });
  }
}

async function begin(options: InnerOptions, state: MembershipState, { id }: { readonly id: string }): Promise<RunningNode | RunningClient> {
  const own = overrideOf(state, { id });
  const given = state === "configured" ? await introduced(options) : undefined;
  const override = given === undefined ? own : { drop: [], defaults: {}, settings: given.settings };
  const readConfig = async (): Promise<RuntimeConfig> => {
    const config = await options.readConfig(override);
    return state === "locked" ? { ...config, dataDir: "" } : config;
  };
  const { identity = given?.identity, founding } = typeof state === "object" ? state : {};
  const swarmState = typeof state === "object" ? "member" : state === "locked" ? state : undefined;
  return startAgent({
    ...options,
    identity,
    swarmState,
    config: await readConfig(),
    readConfig,
    orchestrator: (context) => createOrchestrator(context, founding),
  });
}

/** What the servers say of an agent with `auto_config`; `undefined`: its own files and flags say everything. */
async function introduced(options: InnerOptions): Promise<Introduced | undefined> {
  const config = await options.readConfig(undefined);
  return config.autoConfig.enabled ? introduce({ ...options, config, env: options.environment?.env ?? {} }) : undefined;
}
