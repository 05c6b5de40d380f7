import {
  DockerApiError,
  type DockerClient,
  type EngineTraits,
  readEngineTraits,
} from "../../../../lib/docker-client/index.ts";
import {
  type Clock,
  getDelayUntilNextPeriodMs,
  isSocketMissing,
  type Job,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getErrorMessage, isTimeout, KvorumError } from "../../../../lib/util/errors.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import type { Scope } from "../../../../lib/util/scope.ts";
import { type Explanation, explain, joinExplanations, quote } from "../../../../model/index.ts";
import {
  ENGINE_OUTAGE_THRESHOLD_MS,
  ENGINE_PROBE_INTERVAL_MS,
  ENGINE_PROBE_TIMEOUT_MS,
  ENGINE_STARTUP_WAIT_MS,
  NODE_DESCRIPTION_REFRESH_MS,
} from "../limits.ts";
import type { IdOffset } from "../task-files.ts";

export interface EngineMonitorOptions {
  /**
   * The Docker client that the container driver uses. It is suspended while the engine is
   * unavailable.
   */
  readonly engine: DockerClient;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Pick<Logger, "info" | "warn">;
  /** Called each time the engine has described itself. */
  readonly onTraits?: ((traits: EngineTraits) => void) | undefined;
}

export interface EngineInfo extends EngineTraits {
  /** The response to `GET /plugins`. */
  readonly plugins: readonly JsonObject[];
}

export interface EngineOutage {
  readonly reason: Explanation;
  /**
   * Whether the outage has lasted longer than a normal engine restart. If so, the state of the
   * containers is considered unknown.
   */
  readonly isLost: boolean;
}

/** Probes the Docker Engine. This is the only place that decides whether the engine is usable. */
export class EngineMonitor {
  /** Resolves after the first probe, or after `ENGINE_STARTUP_WAIT_MS` if that probe hangs. */
  readonly probed: Promise<void>;
  readonly #options: EngineMonitorOptions;
  readonly #client: DockerClient;
  readonly #signal: AbortSignal;
  readonly #listeners: (() => void)[] = [];
  #info: EngineInfo | undefined;
  #infoExpiresAt = 0;
  #outage: EngineOutage | undefined;
  #lostTimer: Disposable | undefined;
  #wasSocketMissing = false;

  constructor(scope: Scope, options: EngineMonitorOptions) {
    const { engine, clock } = options;
    this.#options = options;
    this.#client = scope.use(engine.clone());
    const firstProbe = new AbortController();
    // Pending requests to a hung engine must not delay the agent's shutdown.
    const stop = (): void => {
      for (const client of [engine, this.#client])
        client.suspend(new KvorumError("unavailable", "The agent is stopping"));
      this.#lostTimer?.[Symbol.dispose]();
    };
    scope.signal.addEventListener("abort", stop, { once: true });
    this.probed = sleepUnlessAborted(clock, ENGINE_STARTUP_WAIT_MS, firstProbe.signal).then(() => {
      if (!firstProbe.signal.aborted)
        this.#setOutage({
          reason: quote(`The Docker Engine at ${this.#location} has not responded yet`),
          isLost: false,
        });
    });
    this.#signal = scope.signal;
    const job = this.addJob("engine probes");
    scope.spawn("engine probes", async (signal) => {
      do {
        await job.run(() => this.#probe(signal)).catch(crashOnBug);
        firstProbe.abort();
        await sleepUnlessAborted(
          clock,
          getDelayUntilNextPeriodMs(clock.now(), ENGINE_PROBE_INTERVAL_MS),
          signal,
        );
      } while (!signal.aborted);
    });
  }

  /** The most recent description of the engine. It is retained during an outage. */
  get info(): EngineInfo | undefined {
    return this.#info;
  }

  /** The engine's data directory, unless the engine may be on another machine. */
  get localDirectory(): string | undefined {
    const directory = this.#info?.info["DockerRootDir"];
    const isLocal = this.#client.address.socketPath !== undefined;
    return isLocal && typeof directory === "string" ? directory : undefined;
  }

  /** The host IDs of a container's root. They are not 0 if the engine has `userns-remap`. */
  get idOffset(): IdOffset {
    return this.#info?.idOffset ?? { uid: 0, gid: 0 };
  }

  get outage(): EngineOutage | undefined {
    return this.#outage;
  }

  /** Adds a job that needs the engine, and is therefore not reported during an outage. */
  addJob(name: string): Job {
    const isSuspended = (): boolean => this.#outage !== undefined;
    return this.#options.jobs.add({ name, isSuspended, signal: this.#signal });
  }

  /** Calls the listener whenever `outage` changes. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  get #location(): string {
    const { socketPath, url } = this.#client.address;
    return socketPath ?? url;
  }

  async #probe(signal: AbortSignal): Promise<void> {
    const { engine, clock } = this.#options;
    const { socketPath } = this.#client.address;
    const isMissing = socketPath !== undefined && isSocketMissing(socketPath);
    // Many nodes do not run Docker Engine. After reporting the missing socket once, skip the ping
    // until the socket appears.
    if (isMissing && this.#wasSocketMissing && this.#outage !== undefined) return;
    this.#wasSocketMissing = isMissing;
    const startedAt = clock.now();
    try {
      await this.#client.ping(ENGINE_PROBE_TIMEOUT_MS);
      if (this.#outage !== undefined || startedAt >= this.#infoExpiresAt) await this.#readInfo();
    } catch (error) {
      crashOnBug(error);
      if (!signal.aborted) this.#recordFailure(this.#explain(error), clock.now() - startedAt);
      return;
    }
    if (signal.aborted) return;
    this.#lostTimer?.[Symbol.dispose]();
    this.#lostTimer = undefined;
    engine.resume();
    this.#setOutage(undefined);
  }

  async #readInfo(): Promise<void> {
    const request = { method: "GET", timeoutMs: ENGINE_OUTAGE_THRESHOLD_MS };
    const [traits, plugins] = await Promise.all([
      readEngineTraits(this.#client, request),
      // Some engines and socket proxies run containers but do not serve the list of plugins.
      this.#client.list("/plugins", request).catch((error: unknown) => {
        if (error instanceof DockerApiError) return [];
        throw error;
      }),
    ]);
    this.#info = { ...traits, plugins };
    this.#options.onTraits?.(traits);
    this.#infoExpiresAt = this.#options.clock.now() + NODE_DESCRIPTION_REFRESH_MS;
  }

  #recordFailure(reason: Explanation, elapsedMs: number): void {
    const { engine, clock } = this.#options;
    engine.suspend(new KvorumError("unavailable", reason.Text));
    // Cap the elapsed time in case the agent itself was paused during the probe. This leaves time
    // for another probe before the containers are considered lost.
    const remainingMs = ENGINE_OUTAGE_THRESHOLD_MS - Math.min(elapsedMs, ENGINE_PROBE_TIMEOUT_MS);
    this.#lostTimer ??= clock.after(remainingMs, () =>
      this.#setOutage({ reason: this.#outage?.reason ?? reason, isLost: true }),
    );
    this.#setOutage({ reason, isLost: this.#outage?.isLost ?? false });
  }

  #setOutage(outage: EngineOutage | undefined): void {
    if (deepEqual(outage, this.#outage)) return;
    const { logger } = this.#options;
    if (outage === undefined)
      logger.info("The Docker Engine is available", { engine: this.#location });
    // Log at info level if the node never had an engine, since it may run only process tasks.
    else if (outage.reason.Text !== this.#outage?.reason.Text)
      logger[this.#info === undefined ? "info" : "warn"]("Cannot run containers", {
        reason: outage.reason.Text,
      });
    this.#outage = outage;
    for (const listener of this.#listeners) listener();
  }

  #explain(error: unknown): Explanation {
    const path = this.#location;
    const engine = `Docker Engine at ${path}`;
    if (isTimeout(error))
      return joinExplanations([explain("engine-silent", { path }), explain("restart-it")]);
    const cause = error instanceof Error ? error.cause : undefined;
    const code = cause instanceof Error && "code" in cause ? String(cause.code) : "";
    if (code === "EACCES" || code === "EPERM")
      return quote(
        `Permission denied for the ${engine} (${code}); add the agent's user to the docker group and restart the agent`,
      );
    if (code === "ENOENT")
      return joinExplanations([
        explain("engine-absent", { path, code }),
        explain("install-docker"),
      ]);
    if (code !== "")
      return joinExplanations([explain("engine-refused", { path, code }), explain("start-docker")]);
    return quote(`Cannot use the ${engine}: ${getErrorMessage(error)}`);
  }
}
