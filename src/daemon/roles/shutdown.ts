import {
  type Clock,
  type Logger,
  type OsSignalSource,
  waitAtMost,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { NodeOptions, StopReason } from "./options.ts";

/** Timeout for closing each of the Engine API, the published ports and the overlay networks. */
const SHUTDOWN_STEP_TIMEOUT_MS = 10_000;

/** Shuts down a node exactly once, on a signal or on request, and records the reason. */
export class ShutdownController {
  readonly stopped: Promise<StopReason>;
  /** Set once the shutdown has begun. */
  reason: StopReason | undefined;
  readonly #scope: Scope;
  #resolve: (reason: StopReason) => void = () => undefined;
  #closing: Promise<void> | undefined;
  #hooks: SignalHooks | undefined;
  #startupAbort: StartupAbortedError | undefined;
  #signalled = false;
  readonly #logger: Logger;

  constructor(scope: Scope, logger: Logger) {
    this.#scope = scope;
    this.#logger = logger;
    this.stopped = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  stop(reason: StopReason): Promise<void> {
    this.reason ??= reason;
    this.#closing ??= this.#scope[Symbol.asyncDispose]().finally(() => this.#resolve(reason));
    return this.#closing;
  }

  /** Starts the shutdown without waiting for it. Await `stopped` for completion. */
  begin(reason: StopReason): void {
    this.stop(reason).catch((error: unknown) => {
      crashOnBug(error);
      this.#logger.error("Failed to shut down cleanly", { error });
    });
  }

  /**
   * Installs the signal handlers. SIGINT and SIGTERM stop the agent, which first leaves the cluster
   * if it is configured to. A second signal stops the agent without leaving. SIGHUP reloads the
   * configuration.
   *
   * During startup, SIGINT and SIGTERM make `checkpoint` throw, and SIGHUP only logs an error. Once
   * the agent is stopping unconditionally, the handlers are removed, so another signal kills the
   * process.
   */
  listen(signals: OsSignalSource | undefined, config: LeaveSettings): void {
    if (signals === undefined) return;
    const watch = signals.onSignal((signal) => {
      if (signal === "SIGHUP") this.#handleReloadSignal();
      else if (this.#handleStopSignal(signal, config) === "last") watch[Symbol.dispose]();
    });
    void this.stopped.finally(() => watch[Symbol.dispose]());
  }

  /** Marks startup as complete, which enables graceful leave and reload on signals. */
  markStarted(agent: SignalHooks): void {
    this.#hooks = agent;
  }

  /**
   * Throws `StartupAbortedError` if a signal has aborted startup. Call this after every startup
   * step.
   */
  checkpoint(): void {
    if (this.#startupAbort !== undefined) throw this.#startupAbort;
  }

  /** Cleans up after a failed start and returns the error to report. */
  async cleanUpFailedStart(error: unknown): Promise<unknown> {
    await this.stop("asked");
    return this.#startupAbort ?? error;
  }

  #handleReloadSignal(): void {
    if (this.#hooks === undefined) {
      this.#logger.error("Caught a signal", {
        signal: "SIGHUP",
        error: "cannot reload before the agent has started",
      });
      return;
    }
    this.#hooks.reload().catch((error: unknown) => {
      crashOnBug(error);
      this.#logger.error("Cannot reload the configuration", { error });
    });
  }

  #handleStopSignal(signal: "SIGINT" | "SIGTERM", config: LeaveSettings): "last" | "more" {
    const reason = signal === "SIGINT" ? "interrupt" : "terminate";
    if (this.#hooks === undefined) {
      this.#logger.info("Stopped by a signal during the start", { signal });
      this.#startupAbort = new StartupAbortedError(reason);
      this.begin(reason);
      return "last";
    }
    if (this.#signalled) {
      this.#logger.info("Received a second signal; stopping immediately", { signal });
      this.begin("hurried");
      return "last";
    }
    this.#signalled = true;
    const leaves = signal === "SIGINT" ? !config.skipLeaveOnInterrupt : config.leaveOnTerminate;
    this.#logger.info("Stopping on a signal", { signal, leaves });
    const { depart, beforeStop } = this.#hooks;
    const departIfConfigured = async (): Promise<void> =>
      leaves && this.#closing === undefined ? depart() : undefined;
    const left =
      beforeStop === undefined
        ? departIfConfigured()
        : beforeStop("signal").then(departIfConfigured);
    left
      .catch((error: unknown) => {
        crashOnBug(error);
        this.#logger.warn("Failed to leave the cluster", { error });
      })
      .finally(() => this.begin(reason))
      .catch(getErrorMessage);
    return "more";
  }
}

/**
 * Closes a part of the agent that depends on the container engine or on system tools. If it hangs,
 * logs its name and resolves, so that the remaining parts still stop.
 */
export async function disposeWithinTimeout(
  name: string,
  part: AsyncDisposable | undefined,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Promise<void> {
  if (part === undefined) return;
  const closed = Promise.resolve(part[Symbol.asyncDispose]()).then(() => true);
  if (await waitAtMost(clock, SHUTDOWN_STEP_TIMEOUT_MS, closed)) return;
  logger.warn("A part of the agent did not stop in time; continuing the shutdown", {
    part: name,
    timeoutMs: SHUTDOWN_STEP_TIMEOUT_MS,
  });
}

/** Thrown when a signal arrives during agent startup. */
export class StartupAbortedError extends Error {
  override readonly name = "StartupAbortedError";
  readonly reason: StopReason;

  constructor(reason: StopReason) {
    super("startup was aborted by a signal");
    this.reason = reason;
  }
}

type LeaveSettings = Pick<RuntimeConfig, "leaveOnTerminate" | "skipLeaveOnInterrupt">;

interface SignalHooks {
  /** Leaves the cluster. */
  readonly depart: () => Promise<void>;
  readonly reload: () => Promise<unknown>;
  readonly beforeStop?: NodeOptions["beforeStop"];
}
