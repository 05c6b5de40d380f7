import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { Server } from "node:net";
import {
  isTransient,
  normalizeFieldCase,
  rejectUnknownFields,
  StatusError,
  sleepUnlessAborted,
} from "../api/client/index.ts";
import { RETRY_DELAY_MS, runCallback, waitToRetry } from "../api/mirror/index.ts";
import { BadRequestError, getErrorMessage, KvorumError } from "../lib/util/errors.ts";
import type { AddedMethods } from "./added-members.ts";
import type { AgentApi } from "./apis/agent.ts";
import type { HealthApi } from "./apis/catalog.ts";
import type { CheckStatus, ServiceDefinition } from "./apis/types.ts";
import { type DrainOptions, drainServer } from "./drain.ts";

export interface RegistrationOptions {
  /** Cancels the initial registration. To end a registration, dispose of it. */
  readonly signal?: AbortSignal;
  /** The instance becomes critical this long after its last heartbeat. Defaults to 15 seconds. */
  readonly ttlMs?: number;
  /**
   * Runs before each heartbeat. The instance is critical if it throws, hangs, or returns false or a
   * `Response` with a status of 400 or above.
   */
  readonly check?: () => unknown;
  /**
   * If false, a new instance does not start in the maintenance mode in which its predecessor left,
   * so that a restart ends a drain. Defaults to true.
   */
  readonly inheritMaintenance?: boolean | undefined;
  /** Receives the error of each failed heartbeat or deregistration. The heartbeats continue. */
  readonly onError?: (error: KvorumError) => void;
}

/**
 * A service instance that stays registered. Disposing of it deregisters the instance, unless
 * another live process has registered the same ID.
 */
export interface ServiceRegistration extends AsyncDisposable, Drainable {
  readonly id: string;
}

/** A `ServiceRegistration`, or a test double that may omit `drain`. */
export interface Registration extends AsyncDisposable, AddedMethods<Drainable> {
  readonly id: string;
}

interface Drainable {
  /**
   * Deregisters, waits for callers to notice, and closes the server once its requests have ended.
   * Returns false if connections were still open at the timeout.
   */
  drain(server?: Server, options?: DrainOptions): Promise<boolean>;
}

/** A service whose port can also be text, such as the value of an environment variable. */
export interface RegistrationDefinition extends Omit<ServiceDefinition, "Port"> {
  readonly Port?: number | string;
}

interface RegistrationApis {
  readonly agent: AgentApi;
  readonly health: HealthApi;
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
  apis: RegistrationApis,
  service: RegistrationDefinition,
  options: RegistrationOptions,
): Promise<ServiceRegistration> {
  rejectUnknownFields("register", options, [
    "signal",
    "ttlMs",
    "check",
    "inheritMaintenance",
    "onError",
  ]);
  const { Port, ...rest } = normalizeFieldCase(service, ["Name", "Port", "ID", "Checks"]);
  const definition = Port === undefined ? rest : { ...rest, Port: parsePort(Port) };
  const registration = new HeartbeatRegistration(apis, definition, options);
  await registration.start();
  return registration;
}

function parsePort(port: number | string): number {
  if (typeof port !== "string") return port;
  if (/^\d+$/.test(port.trim())) return Number(port);
  throw new BadRequestError(`Port must be a number, not ${JSON.stringify(port)}`);
}

class HeartbeatRegistration implements ServiceRegistration {
  readonly id: string;
  readonly #agent: AgentApi;
  readonly #health: HealthApi;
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
  /** Settles when `drain` has removed the instance, or has given up. */
  #leaving: Promise<void> | undefined;

  constructor(
    { agent, health }: RegistrationApis,
    service: ServiceDefinition,
    options: RegistrationOptions,
  ) {
    const { Name, Port, ID = Port === undefined ? Name : `${Name}-${Port}` } = service;
    this.id = ID;
    this.#agent = agent;
    this.#health = health;
    this.#service = service;
    this.#options = options;
    this.#ttlMs = options.ttlMs ?? DEFAULT_TTL_MS;
    this.#checkId = `heartbeat:${ID}`;
  }

  async start(): Promise<void> {
    const { signal } = this.#options;
    const result = await this.#runCheck();
    await this.#readMaintenance(signal);
    // The mode of an instance that another owner still has is not inherited, and stays.
    const endsMode =
      this.#options.inheritMaintenance === false && this.#maintenanceReason === undefined;
    try {
      await this.#register(result, signal);
      if (endsMode)
        await this.#agent.setMaintenance(false, {
          timeoutMs: REQUEST_TIMEOUT_MS,
          signal,
          serviceId: this.id,
        });
      signal?.throwIfAborted();
    } catch (error) {
      // The agent may have applied a request that was canceled.
      if (signal?.aborted === true) await this[Symbol.asyncDispose]();
      throw error;
    }
    void this.#sendHeartbeats();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#stop.signal.aborted) return this.#leaving;
    this.#stop.abort();
    await this.#sending;
    // If this fails, the TTL ends and the agent removes the instance.
    await this.#agent
      .deregisterService(this.id, this.#writeOptions)
      .catch((error: unknown) => this.#report(error));
  }

  drain(server?: Server, options: DrainOptions = {}): Promise<boolean> {
    return drainServer(server, options, (deadline) => {
      this.#leaving ??= this.#leaveCatalog(deadline);
      return this.#leaving;
    });
  }

  /** Deregisters and waits for the catalog, retrying through an agent restart or an election. */
  async #leaveCatalog(signal: AbortSignal): Promise<void> {
    if (this.#stop.signal.aborted) return;
    this.#stop.abort();
    await Promise.race([this.#sending, once(signal, "abort")]);
    let node: string | undefined;
    let isDeregistered = false;
    while (!signal.aborted) {
      try {
        node ??= (await this.#readChecks(signal))[this.#checkId]?.Node;
        if (!isDeregistered)
          await this.#agent.deregisterService(this.id, { ...this.#writeOptions, signal });
        isDeregistered = true;
        const hasOtherOwner = this.#checkId in (await this.#readChecks(signal));
        if (node !== undefined && !hasOtherOwner) await this.#waitForRemoval(node, signal);
        return;
      } catch (error) {
        this.#report(error);
        if (!isTransient(error)) return;
        await waitToRetry(signal);
      }
    }
  }

  /**
   * Waits until the catalog no longer lists the heartbeat check. Returns at once if the token lacks
   * `node:read`, because ACLs then hide the check.
   */
  async #waitForRemoval(node: string, signal: AbortSignal): Promise<void> {
    const options = { filter: `CheckID == ${JSON.stringify(this.#checkId)}`, signal };
    let checks = await this.#health.node(node, options);
    while (checks.value.length > 0)
      checks = await this.#health.node(node, { ...options, index: checks.index });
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
    const checks = await this.#readChecks(signal);
    if (Object.keys(checks).length > 0)
      this.#maintenanceReason = checks[`_service_maintenance:${this.id}`]?.Notes;
  }

  /** Returns the agent's checks of this instance, or none if the agent refuses the read. */
  async #readChecks(signal?: AbortSignal): ReturnType<AgentApi["checks"]> {
    const filter = `ServiceID == ${JSON.stringify(this.id)}`;
    try {
      return await this.#agent.checks({ filter, signal, timeoutMs: REQUEST_TIMEOUT_MS });
    } catch (error) {
      // The write that follows reports a refusal.
      if (!(error instanceof StatusError)) throw error;
      return {};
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
      await this.#agent.setMaintenance(true, {
        timeoutMs: REQUEST_TIMEOUT_MS,
        signal,
        serviceId: this.id,
        reason,
      });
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
      const result = await this.#options.check?.();
      if (isResponse(result) && result.status >= 400)
        return { Status: "critical", Output: `The check returned HTTP status ${result.status}` };
      return { Status: result === false ? "critical" : "passing", Output: "" };
    } catch (error) {
      return { Status: "critical", Output: getErrorMessage(error) };
    }
  }

  #report(error: unknown): void {
    if (!(error instanceof KvorumError)) throw error;
    runCallback(this.#options.onError, error);
  }
}

/** Also recognizes the responses of other `fetch` implementations. */
function isResponse(value: unknown): value is Response {
  return Object.prototype.toString.call(value) === "[object Response]";
}
