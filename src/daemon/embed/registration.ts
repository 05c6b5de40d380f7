import { randomUUID } from "node:crypto";
import {
  isTransient,
  normalizeFieldCase,
  StatusError,
  sleepUnlessAborted,
  warnOfUnknownFields,
} from "../../api/client/index.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { AgentApi } from "./apis/agent.ts";
import type { CheckStatus, ServiceDefinition } from "./apis/types.ts";
import { runCallback } from "./callbacks.ts";
import { RETRY_DELAY_MS } from "./retry.ts";

export interface RegistrationOptions {
  /** Cancels the initial registration. To end a registration, dispose of it. */
  readonly signal?: AbortSignal;
  /** The instance becomes critical this long after its last heartbeat. Defaults to 15 seconds. */
  readonly ttlMs?: number;
  /** Runs before each heartbeat. The instance is critical if it returns false, throws or hangs. */
  readonly check?: () => unknown;
  /** Receives the error of each failed heartbeat. The heartbeats continue. */
  readonly onError?: (error: KvorumError) => void;
}

/** A service instance that stays registered. Disposing of it deregisters the instance. */
export interface Registration extends AsyncDisposable {
  readonly id: string;
}

interface CheckResult {
  readonly Status: CheckStatus;
  readonly Output: string;
}

const DEFAULT_TTL_MS = 15_000;
/** Two heartbeats can be lost before the TTL ends. */
const HEARTBEATS_PER_TTL = 3;
/** The agent removes an instance whose process has crashed after this time. */
const DEREGISTER_CRITICAL_AFTER = "1m";
const REQUEST_TIMEOUT_MS = 10_000;

/** Registers a service with a TTL check, and sends heartbeats until the result is disposed of. */
export async function registerWithHeartbeat(
  agent: AgentApi,
  service: ServiceDefinition,
  options: RegistrationOptions,
): Promise<Registration> {
  warnOfUnknownFields("register", options, ["signal", "ttlMs", "check", "onError"]);
  const definition = normalizeFieldCase(service, ["Name", "Port", "ID", "Checks"]);
  const registration = new HeartbeatRegistration(agent, definition, options);
  await registration.start();
  return registration;
}

class HeartbeatRegistration implements Registration {
  readonly id: string;
  readonly #agent: AgentApi;
  readonly #service: ServiceDefinition;
  readonly #options: RegistrationOptions;
  readonly #ttlMs: number;
  readonly #checkId: string;
  readonly #writeOptions = { owner: randomUUID(), timeoutMs: REQUEST_TIMEOUT_MS };
  readonly #stop = new AbortController();
  /** The request in flight, which must not register the instance again after its removal. */
  #sending: Promise<void> = Promise.resolve();
  /** Set while the instance is in maintenance mode, which registering it again would end. */
  #maintenanceReason: string | undefined;
  #isRegistered = false;

  constructor(agent: AgentApi, service: ServiceDefinition, options: RegistrationOptions) {
    const { Name, Port, ID = Port === undefined ? Name : `${Name}-${Port}` } = service;
    this.id = ID;
    this.#agent = agent;
    this.#service = service;
    this.#options = options;
    this.#ttlMs = options.ttlMs ?? DEFAULT_TTL_MS;
    this.#checkId = `heartbeat:${ID}`;
  }

  async start(): Promise<void> {
    const { signal } = this.#options;
    const result = await this.#runCheck();
    await this.#readMaintenance(signal);
    try {
      await this.#register(result, signal);
      signal?.throwIfAborted();
    } catch (error) {
      // The agent may have applied a request that was canceled.
      if (signal?.aborted === true) await this[Symbol.asyncDispose]();
      throw error;
    }
    void this.#sendHeartbeats();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#stop.signal.aborted) return;
    this.#stop.abort();
    await this.#sending;
    // If this fails, the TTL ends and the agent removes the instance.
    await this.#agent
      .deregisterService(this.id, this.#writeOptions)
      .catch((error: unknown) => this.#report(error));
  }

  async #sendHeartbeats(): Promise<void> {
    const { signal } = this.#stop;
    const intervalMs = this.#ttlMs / HEARTBEATS_PER_TTL;
    let waitMs = intervalMs;
    for (;;) {
      await sleepUnlessAborted(waitMs, signal);
      waitMs = intervalMs;
      const result = signal.aborted ? undefined : await this.#runCheck();
      if (result === undefined || signal.aborted) return;
      this.#sending = this.#sendHeartbeat(result).catch((error: unknown) => {
        if (isTransient(error)) waitMs = Math.min(intervalMs, RETRY_DELAY_MS);
        this.#report(error);
      });
      await this.#sending;
    }
  }

  async #sendHeartbeat(result: CheckResult): Promise<void> {
    await this.#readMaintenance();
    if (!this.#isRegistered) return this.#register(result);
    try {
      await this.#agent.updateCheck(this.#checkId, result, this.#writeOptions);
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      // The agent has lost the check, or has the definition of an owner that has left.
      await this.#register(result);
    }
  }

  /** Records the maintenance mode. Keeps the last known one if the agent has lost the instance. */
  async #readMaintenance(signal?: AbortSignal): Promise<void> {
    if (!this.#isRegistered && this.#maintenanceReason !== undefined) return;
    const filter = `ServiceID == ${JSON.stringify(this.id)}`;
    try {
      const checks = await this.#agent.checks({ filter, signal, timeoutMs: REQUEST_TIMEOUT_MS });
      if (Object.keys(checks).length > 0)
        this.#maintenanceReason = checks[`_service_maintenance:${this.id}`]?.Notes;
    } catch (error) {
      // The write that follows reports a refusal.
      if (!(error instanceof StatusError)) throw error;
    }
  }

  async #register(result: CheckResult, signal?: AbortSignal): Promise<void> {
    this.#isRegistered = false;
    const reason = this.#maintenanceReason;
    const heartbeat = {
      CheckID: this.#checkId,
      Name: "Heartbeat",
      TTL: `${this.#ttlMs}ms`,
      // Keep traffic away until maintenance mode is on again.
      Status: reason === undefined ? result.Status : "critical",
      DeregisterCriticalServiceAfter: DEREGISTER_CRITICAL_AFTER,
    };
    const Checks = [...(this.#service.Checks ?? []), heartbeat];
    const options = { ...this.#writeOptions, signal };
    await this.#agent.registerService({ ...this.#service, ID: this.id, Checks }, options);
    if (reason !== undefined)
      await this.#agent.setMaintenance(true, { ...options, serviceId: this.id, reason });
    this.#isRegistered = true;
    // The agent keeps a heartbeat across a restart, but not the check's initial status.
    await this.#agent
      .updateCheck(this.#checkId, result, options)
      .catch((error: unknown) => this.#report(error));
  }

  /** Runs the user's check, and reports it as critical if it takes longer than the TTL. */
  async #runCheck(): Promise<CheckResult> {
    const finished = new AbortController();
    const timeout = sleepUnlessAborted(this.#ttlMs, finished.signal);
    const result = await Promise.race([this.#callCheck(), timeout]);
    finished.abort();
    return result ?? { Status: "critical", Output: `The check timed out after ${this.#ttlMs} ms` };
  }

  async #callCheck(): Promise<CheckResult> {
    try {
      const isHealthy = (await this.#options.check?.()) !== false;
      return { Status: isHealthy ? "passing" : "critical", Output: "" };
    } catch (error) {
      return { Status: "critical", Output: getErrorMessage(error) };
    }
  }

  #report(error: unknown): void {
    if (!(error instanceof KvorumError)) throw error;
    runCallback(this.#options.onError, error);
  }
}
