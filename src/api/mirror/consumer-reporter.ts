import { randomUUID } from "node:crypto";
import { describeOwnProcess } from "../../lib/platform/dial/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import {
  CONSUMER_HEARTBEAT_MS,
  type ConsumerInput,
  type ConsumerProblem,
  type ConsumerReport,
  type ConsumerSubject,
  MAX_CONSUMER_INPUTS,
  MAX_CONSUMER_TEXT_LENGTH,
  UNKNOWN_VERSION,
} from "../../lib/util/consumers.ts";
import { JsonSyntaxError } from "../../lib/util/encoding/json-parse.ts";
import { ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject } from "../../lib/util/json.ts";
import {
  type Client,
  isDenial,
  isRefusal,
  isTransient,
  sleepUnlessAborted,
} from "../client/index.ts";
import { RETRY_DELAY_MS } from "./retry.ts";

/** Bounds the rate of reports while inputs change constantly. */
const MIN_PAUSE_MS = 50;
const REQUEST_TIMEOUT_MS = 2 * CONSUMER_HEARTBEAT_MS;
/** How long a consumer that ends waits for an agent that does not respond. */
const FAREWELL_TIMEOUT_MS = 1_000;

/** An input and the index at which it was read, or 0 if it was absent or empty. */
export interface InputVersion extends ConsumerSubject {
  readonly Version: number;
}

export type ConsumerStatus = Pick<ConsumerReport, "Inputs" | "Problem" | "Rollout">;

export interface ReporterOptions {
  readonly kind: ConsumerReport["Kind"];
  readonly name: string;
  /** Defaults to the host's name and the PID. */
  readonly instance?: string | undefined;
  readonly datacenter?: string | undefined;
  /** A status without inputs is not reported. */
  readonly getStatus: () => ConsumerStatus;
  /** Receives the `Request` for which the consumer may restart its program. */
  readonly onTurn?: (request: number) => void;
}

/** Combines the versions that a program uses with the newest ones that its consumer has read. */
export function listConsumerInputs(
  inUse: readonly InputVersion[],
  seen: readonly InputVersion[],
): readonly ConsumerInput[] {
  const used = new Map(inUse.map(({ Kind, Name, Version }) => [`${Kind} ${Name}`, Version]));
  return seen.map(({ Kind, Name, Version }) => {
    return { Kind, Name, InUse: used.get(`${Kind} ${Name}`) ?? UNKNOWN_VERSION, Seen: Version };
  });
}

/** Returns the problem for an error of a read. An outage is none, because `status` reports it. */
export function toReadProblem(error: KvorumError | undefined): ConsumerProblem | undefined {
  if (error?.code === "config") return { Cause: "invalid", Message: error.message };
  if (error === undefined || isTransient(error)) return undefined;
  return { Cause: isDenial(error) ? "denied" : "invalid", Message: error.message };
}

/**
 * Tells the agent what a consumer uses, from its construction to its disposal. No failure reaches
 * the consumer. If the agent takes no reports, as Consul's does not, each turn is given at once.
 */
export class ConsumerReporter implements AsyncDisposable {
  readonly #client: Client;
  readonly #options: ReporterOptions;
  readonly #path = `/v1/consumer/${randomUUID()}`;
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  #changed = new AbortController();
  #sequence = 0;
  /** Whether the agent may know this consumer. */
  #isListed = false;
  /** Whether the agent has ever taken a report, so that a denial concerns only the token. */
  #wasAccepted = false;

  constructor(client: Client, options: ReporterOptions) {
    this.#client = client;
    this.#options = options;
    this.#running = this.#run();
  }

  /** Reports the status soon. */
  update(): void {
    this.#changed.abort();
  }

  /** Tells the agent that the consumer has ended on purpose. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
    if (!this.#isListed) return;
    this.#isListed = false;
    const options = { timeoutMs: FAREWELL_TIMEOUT_MS };
    await this.#client.call("DELETE", this.#path, options).catch(ignoreOperationalError);
  }

  /** Ends the reports with the current status, so that a consumer that has failed stays listed. */
  async abandon(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    this.#isListed = false;
    const Report = { ...this.#buildReport(this.#options.getStatus()), HasEnded: true };
    if (Report.Inputs.length === 0) return;
    const body = JSON.stringify({ Sequence: ++this.#sequence, Report });
    const query = { dc: this.#options.datacenter };
    const options = { body, query, timeoutMs: FAREWELL_TIMEOUT_MS };
    await this.#client.call("PUT", this.#path, options).catch(ignoreOperationalError);
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    // Delay the first report, so that a short-lived command sends none.
    await sleepUnlessAborted(MIN_PAUSE_MS, signal);
    while (!signal.aborted) {
      this.#changed = new AbortController();
      const interrupted = combineSignals(signal, this.#changed.signal);
      const pauseMs = await this.#report(interrupted);
      await sleepUnlessAborted(pauseMs, interrupted);
      await sleepUnlessAborted(MIN_PAUSE_MS, signal);
    }
  }

  /** Returns the time until the next report, unless the status changes. */
  async #report(interrupted: AbortSignal): Promise<number> {
    const { getStatus, onTurn, datacenter } = this.#options;
    const status = getStatus();
    const { Rollout, Problem, Inputs } = status;
    if (Inputs.length === 0) return CONSUMER_HEARTBEAT_MS;
    // An operator can give a turn to a consumer that has rejected its settings.
    const awaitsTurn =
      Rollout !== undefined && (Rollout.WantsTurn || Problem?.Cause === "rejected");
    const body = JSON.stringify({ Sequence: ++this.#sequence, Report: this.#buildReport(status) });
    const options = {
      body,
      query: { "await-turn": awaitsTurn, dc: datacenter },
      signal: awaitsTurn ? interrupted : this.#stop.signal,
      timeoutMs: REQUEST_TIMEOUT_MS,
    };
    const wasListed = this.#isListed;
    this.#isListed = true;
    try {
      const { HasTurn } = asJsonObject(await this.#client.json("PUT", this.#path, options));
      if (HasTurn === undefined) throw new JsonSyntaxError("The response is not an agent's");
      this.#wasAccepted = true;
      if (HasTurn === true && Rollout !== undefined) onTurn?.(Rollout.Request);
      return awaitsTurn && HasTurn !== true ? 0 : CONSUMER_HEARTBEAT_MS;
    } catch (error) {
      const isDenied = isDenial(error);
      if (isDenied && this.#wasAccepted) return RETRY_DELAY_MS;
      if (isRefusal(error) || error instanceof JsonSyntaxError) {
        this.#isListed = wasListed;
        if (Rollout?.WantsTurn) onTurn?.(Rollout.Request);
        return CONSUMER_HEARTBEAT_MS;
      }
      if (!(error instanceof KvorumError || options.signal.aborted)) throw error;
      return RETRY_DELAY_MS;
    }
  }

  #buildReport({ Inputs, Problem, Rollout }: ConsumerStatus): ConsumerReport {
    const { kind, name, instance = describeOwnProcess().instance } = this.#options;
    const shorten = (text: string): string => text.slice(0, MAX_CONSUMER_TEXT_LENGTH);
    const fitting = Inputs.filter(({ Name }) => Name.length <= MAX_CONSUMER_TEXT_LENGTH);
    return {
      Kind: kind,
      Name: shorten(name),
      Instance: shorten(instance),
      Inputs: fitting.slice(0, MAX_CONSUMER_INPUTS),
      Problem: Problem && { ...Problem, Message: shorten(Problem.Message) },
      Rollout,
    };
  }
}
