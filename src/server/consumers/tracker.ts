import { type Clock, waitAtMost } from "../../lib/platform/index.ts";
import {
  type ConsumerList,
  type ConsumerSubject,
  doSubjectsOverlap,
  type ListedConsumer,
} from "../../lib/util/consumers.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type AgentConsumer,
  CONSUMER_POLL_MS,
  type ConsumerTurn,
  LOST_CONSUMER_RETENTION_MS,
  type MethodRequest,
} from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";
import { getGroupKey, isGranted, isOutdated, RolloutGroup, type TrackedConsumer } from "./group.ts";
import {
  AGENT_SILENCE_MS,
  MAX_TRACKED_INPUTS,
  PLAN_DELAY_MS,
  REFRESH_WAIT_MS,
  SWEEP_INTERVAL_MS,
  WARM_UP_MS,
} from "./limits.ts";
import { describeConsumer, getConsumerState } from "./listing.ts";
import { createVersionReader } from "./versions.ts";

interface ReportingAgent {
  readonly consumers: Map<string, TrackedConsumer>;
  run: string;
  sequence: number;
  /** When the first and the last report of `run` arrived. */
  startedAt: number;
  reportedAt: number;
  /** Responds to the report that is waiting. */
  respond: (() => void) | undefined;
  /** Set while listings wait for the next report. */
  nextReport: { readonly arrived: Promise<void>; readonly resolve: () => void } | undefined;
}

interface TrackerOptions {
  readonly clock: Clock;
  readonly state: StateStore;
  /** Reports whether no other agent can have consumers. */
  readonly isAlone: () => boolean;
}

/** The consumers of all agents, for one term of the leader. The agents' reports are its only source. */
export class ConsumerTracker implements Disposable {
  readonly #options: TrackerOptions;
  readonly #startedAt: number;
  readonly #agents = new Map<string, ReportingAgent>();
  /** The entry of each consumer at the node that was the last to begin reporting it. */
  readonly #byId = new Map<string, TrackedConsumer>();
  readonly #groups = new Map<string, RolloutGroup>();
  readonly #changedGroups = new Set<RolloutGroup>();
  #inputCount = 0;
  #planTimer: Disposable | undefined;
  #sweepTimer: Disposable | undefined;

  constructor(options: TrackerOptions) {
    this.#options = options;
    this.#startedAt = options.clock.now();
  }

  /** Records an agent's report, and resolves with its consumers' turns once they have changed. */
  report(request: MethodRequest<"Consumers.Report">): Promise<readonly ConsumerTurn[]> {
    const { clock } = this.#options;
    const agent = this.#record(request);
    const known = new Set(request.turns.map(({ id, request }) => `${id} ${request}`));
    const turns = listTurns(agent);
    const hasNews = turns.some(({ id, request }) => !known.has(`${id} ${request}`));
    if (hasNews || request.consumers.length === 0 || request.sequence < agent.sequence)
      return Promise.resolve(turns);
    return new Promise((resolve) => {
      const respond = (): void => {
        timeout[Symbol.dispose]();
        agent.respond = undefined;
        resolve(listTurns(agent));
      };
      const timeout = clock.after(CONSUMER_POLL_MS, respond);
      agent.respond = respond;
    });
  }

  /** Lists the consumers of a subject. Agents report mere progress only when they are asked. */
  async list(subject: ConsumerSubject | undefined): Promise<ConsumerList> {
    const { clock, state } = this.#options;
    const readVersion = createVersionReader(state);
    const lagging = this.#select(subject).filter(
      (consumer) => getConsumerState(consumer, readVersion) === "behind",
    );
    const nodes = new Set(lagging.map(({ node }) => node));
    const reports = [...nodes].flatMap((node) => this.#requestReport(node) ?? []);
    if (reports.length > 0) await waitAtMost(clock, REFRESH_WAIT_MS, Promise.all(reports));
    return { Consumers: this.describe(subject), IsComplete: this.#isComplete };
  }

  /** Returns the consumers as they were last reported. Without a subject, returns all of them. */
  describe(subject?: ConsumerSubject): readonly ListedConsumer[] {
    const readVersion = createVersionReader(this.#options.state);
    return this.#select(subject).map((consumer) => describeConsumer(consumer, readVersion));
  }

  /** Ends the pause of the instances that have rejected a subject, and returns their number. */
  retry(subject: ConsumerSubject): number {
    let count = 0;
    for (const consumer of this.#select(subject)) {
      const { report, isSilent } = consumer;
      const group = this.#groups.get(getGroupKey(report));
      if (group === undefined) continue;
      group.forgetRejection();
      this.#planSoon(group);
      if (isSilent || report.Problem?.Cause !== "rejected") continue;
      count++;
      if (report.HasEnded || !report.Rollout?.HasTurn) consumer.forced = report.Rollout?.Request;
    }
    return count;
  }

  [Symbol.dispose](): void {
    this.#planTimer?.[Symbol.dispose]();
    this.#sweepTimer?.[Symbol.dispose]();
    // Each agent then reports again, and so reaches the next leader.
    for (const agent of this.#agents.values()) agent.respond?.();
  }

  get #isComplete(): boolean {
    const { clock, isAlone } = this.#options;
    return clock.now() - this.#startedAt >= WARM_UP_MS || isAlone();
  }

  #record({ node, run, sequence, consumers }: MethodRequest<"Consumers.Report">): ReportingAgent {
    const { clock } = this.#options;
    const now = clock.now();
    const agent = this.#agents.get(node) ?? createAgent();
    if (agent.run === run && sequence < agent.sequence) return agent;
    const replaced = [...agent.consumers.values()];
    if (this.#inputCount - countInputs(replaced) + countInputs(consumers) > MAX_TRACKED_INPUTS)
      throw new KvorumError(
        "too-large",
        `The cluster's consumers have reached the limit of ${MAX_TRACKED_INPUTS} inputs`,
      );
    this.#agents.set(node, agent);
    agent.respond?.();
    agent.nextReport?.resolve();
    agent.nextReport = undefined;
    if (agent.run !== run) agent.startedAt = now;
    agent.run = run;
    agent.sequence = sequence;
    agent.reportedAt = now;
    const ids = new Set(consumers.map(({ id }) => id));
    // The consumers of an earlier process of the agent may not have reached the new one yet.
    for (const consumer of replaced)
      if (consumer.run === run && !ids.has(consumer.id)) this.#remove(agent, consumer);
    for (const consumer of consumers) this.#update(node, agent, consumer);
    this.#sweepTimer ??= clock.after(SWEEP_INTERVAL_MS, this.#sweep);
    return agent;
  }

  #update(node: string, agent: ReportingAgent, { id, report, isSilent }: AgentConsumer): void {
    const { run } = agent;
    const key = getGroupKey(report);
    const known = agent.consumers.get(id);
    if (known !== undefined && getGroupKey(known.report) !== key) this.#remove(agent, known);
    let consumer = agent.consumers.get(id);
    if (consumer === undefined) {
      const turn = { granted: undefined, forced: undefined };
      consumer = { id, node, run, report, isSilent, hasMoved: false, ...turn };
      const previous = this.#byId.get(id);
      if (previous !== undefined && !isSilent)
        Object.assign(previous, { isSilent: true, hasMoved: true, granted: undefined });
      this.#byId.set(id, consumer);
      agent.consumers.set(id, consumer);
      this.#inputCount += countInputs([consumer]);
    }
    Object.assign(consumer, { run, report, isSilent });
    // A turn that was given to a silent consumer has passed to another one.
    if (isSilent) consumer.granted = undefined;
    else consumer.hasMoved = false;
    if (report.Rollout === undefined) return;
    const group = this.#groups.get(key) ?? new RolloutGroup();
    this.#groups.set(key, group);
    group.members.add(consumer);
    this.#planSoon(group);
  }

  #remove(agent: ReportingAgent, consumer: TrackedConsumer): void {
    agent.consumers.delete(consumer.id);
    if (this.#byId.get(consumer.id) === consumer) this.#byId.delete(consumer.id);
    this.#inputCount -= countInputs([consumer]);
    const key = getGroupKey(consumer.report);
    const group = this.#groups.get(key);
    if (!group?.members.delete(consumer)) return;
    if (group.members.size === 0) this.#groups.delete(key);
    else this.#planSoon(group);
  }

  #select(subject: ConsumerSubject | undefined): readonly TrackedConsumer[] {
    const readVersion = createVersionReader(this.#options.state);
    const isListed = (consumer: TrackedConsumer): boolean =>
      !consumer.hasMoved && !isOutdated(consumer, readVersion);
    const all = [...this.#agents.values()].flatMap(({ consumers }) =>
      [...consumers.values()].filter(isListed),
    );
    if (subject === undefined) return all;
    return all.filter(({ report }) => report.Inputs.some((it) => doSubjectsOverlap(it, subject)));
  }

  /** Makes an agent report again. Resolves when it has. */
  #requestReport(node: string): Promise<void> | undefined {
    const agent = this.#agents.get(node);
    if (agent?.respond === undefined) return agent?.nextReport?.arrived;
    let resolve = (): void => {};
    const arrived = new Promise<void>((settle) => {
      resolve = settle;
    });
    agent.nextReport = { arrived, resolve };
    agent.respond();
    return arrived;
  }

  #planSoon(group: RolloutGroup): void {
    this.#changedGroups.add(group);
    this.#planTimer ??= this.#options.clock.after(PLAN_DELAY_MS, this.#plan);
  }

  readonly #plan = (): void => {
    const { clock, state } = this.#options;
    this.#planTimer = undefined;
    // An instance that has not reported to this leader may hold a turn, or have rejected a change.
    const groups = this.#isComplete ? [...this.#changedGroups] : [];
    this.#changedGroups.clear();
    const readVersion = createVersionReader(state);
    const granted = groups.flatMap((group) => group.grantTurns(readVersion, clock.now()));
    for (const { node } of granted) this.#agents.get(node)?.respond?.();
  };

  readonly #sweep = (): void => {
    const { clock, state } = this.#options;
    const now = clock.now();
    for (const [node, agent] of this.#agents) {
      const silenceMs = now - agent.reportedAt;
      const hasLeft = silenceMs > AGENT_SILENCE_MS && state.catalog.findNode(node) === undefined;
      for (const consumer of agent.consumers.values()) {
        const isGone = consumer.run !== agent.run && now - agent.startedAt > WARM_UP_MS;
        // A watch ends with its agent, whereas a program keeps running.
        const hasEnded = hasLeft && consumer.report.Kind === "watch";
        if (isGone || hasEnded || silenceMs > LOST_CONSUMER_RETENTION_MS)
          this.#remove(agent, consumer);
        else if (silenceMs > AGENT_SILENCE_MS)
          Object.assign(consumer, { isSilent: true, granted: undefined });
      }
      if (agent.consumers.size === 0 && silenceMs > AGENT_SILENCE_MS) this.#agents.delete(node);
    }
    for (const group of this.#groups.values())
      if ([...group.members].some(({ report }) => report.Rollout?.WantsTurn || report.Problem))
        this.#planSoon(group);
    const isEmpty = this.#agents.size === 0;
    this.#sweepTimer = isEmpty ? undefined : clock.after(SWEEP_INTERVAL_MS, this.#sweep);
  };
}

function createAgent(): ReportingAgent {
  const times = { startedAt: 0, reportedAt: 0 };
  const waiters = { respond: undefined, nextReport: undefined };
  return { consumers: new Map(), run: "", sequence: 0, ...times, ...waiters };
}

function listTurns({ consumers }: ReportingAgent): readonly ConsumerTurn[] {
  const granted = [...consumers.values()].filter(isGranted);
  return granted.map(({ id, granted: request = 0 }) => ({ id, request }));
}

/** A consumer without inputs counts as one. */
function countInputs(consumers: readonly Pick<AgentConsumer, "report">[]): number {
  return consumers.reduce((count, { report }) => count + Math.max(1, report.Inputs.length), 0);
}
