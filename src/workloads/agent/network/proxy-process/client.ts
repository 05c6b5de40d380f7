import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { connect, Socket } from "node:net";
import { fileURLToPath } from "node:url";
import {
  type Clock,
  type Logger,
  type Metrics,
  moveToHelperCgroup,
  type Network,
  sendSignal,
  waitAtMost,
  withoutAdminCapabilities,
} from "../../../../lib/platform/index.ts";
import { assert, crashOnBug } from "../../../../lib/util/assert.ts";
import { Backoff } from "../../../../lib/util/async/backoff.ts";
import { coalesceConcurrentCalls } from "../../../../lib/util/async/coalesce-runs.ts";
import { getErrorMessage, isTimeout, KvorumError } from "../../../../lib/util/errors.ts";
import {
  createTrafficMetrics,
  type ProxyState,
  type ProxyStatus,
  type TrafficProxy,
} from "../proxy/index.ts";
import { probeConnection } from "../signals/index.ts";
import { ProcessLink } from "./link.ts";
import {
  getControlSocketPath,
  hasPorts,
  type ProxyArguments,
  type ProxyDescription,
  type ProxySettings,
} from "./protocol.ts";
import { recordReport } from "./reporter.ts";
import { diffStates } from "./state-changes.ts";

/** Initial delay before the agent restarts the proxy. It doubles up to `RESTART_MAX_MS`. */
const RESTART_MIN_MS = 50;
const RESTART_MAX_MS = 5_000;
const CHECK_TIMEOUT_MS = 3_000;
/** How much of the standard error of a process that fails to start is reported. */
const MAX_STARTUP_OUTPUT_LENGTH = 400;

export interface ProxyProcessClientOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly network: Network;
  readonly settings: ProxySettings;
}

/** A proxy process that the agent is connected to. */
interface Connection extends ProxyDescription {
  readonly link: ProcessLink;
  sent: ProxyState | undefined;
}

/** Starts, adopts, restarts and replaces the proxy process, and keeps its state current. */
export class ProxyProcessClient implements TrafficProxy {
  readonly #options: ProxyProcessClientOptions;
  readonly #program: string;
  readonly #backoff = new Backoff(RESTART_MIN_MS, RESTART_MAX_MS);
  /** Brings the process to the desired state. A failure is logged and retried. */
  readonly #sync = coalesceConcurrentCalls(() => this.#trySync());
  #desired: { readonly state: ProxyState; readonly source: "leader" | "disk" } | undefined;
  #connection: Connection | undefined;
  /** Whether a process may be listening on the control socket. */
  #mayAdopt = true;
  #identity: string | undefined;
  /** The reason why the last attempt to reach the desired state failed, or empty. */
  #error = "";
  /** The port states in the last status, which are reported while the process restarts. */
  #lastPorts: ProxyStatus["ports"] = {};
  #retryTimer: Disposable | undefined;
  #isClosed = false;

  private constructor(options: ProxyProcessClientOptions, program: string) {
    this.#options = options;
    this.#program = program;
  }

  /** Adopts a running proxy, if any. Returns `undefined` if the program has not been built. */
  static open(options: ProxyProcessClientOptions): ProxyProcessClient | undefined {
    const program = fileURLToPath(new URL("./proxy.mjs", import.meta.url));
    if (!existsSync(program)) return undefined;
    const client = new ProxyProcessClient(options, program);
    void client.#sync();
    return client;
  }

  apply(state: ProxyState, source: "leader" | "disk"): Promise<void> {
    if (!this.#isClosed) this.#desired = { state, source };
    return this.#sync();
  }

  async isAdopted(): Promise<boolean> {
    await this.#sync();
    return this.#connection?.hasState === true;
  }

  async getStatus(): Promise<ProxyStatus> {
    const connection = this.#connection;
    const status = await connection?.link.call("getStatus").catch((error: unknown) => {
      if (connection === this.#connection) this.#handleFailure(error);
    });
    if (status) {
      this.#lastPorts = status.ports;
      return status;
    }
    const keys = [...(this.#desired?.state.ports.keys() ?? [])];
    const errors = Object.fromEntries(keys.map((key) => [key, this.#error]));
    return {
      ports: this.#error === "" ? this.#lastPorts : errors,
      activeTasks: [],
      connections: 0,
    };
  }

  async check(): Promise<string | undefined> {
    const { clock, settings } = this.#options;
    const state = this.#desired?.state;
    if (state === undefined || !hasPorts(state)) return undefined;
    const status = await waitAtMost(clock, CHECK_TIMEOUT_MS, this.getStatus());
    if (status === undefined) return "the proxy process does not respond";
    if (this.#connection === undefined) return this.#error || "the proxy process keeps exiting";
    // A published port is not probed, because the connection would reach a task.
    const ports = state.ingress.openPorts.filter((port) => !status.ingressErrors?.[`${port}/tcp`]);
    const [host = ""] = settings.hosts.includes("0.0.0.0") ? ["127.0.0.1"] : settings.hosts;
    const errors = await Promise.all(
      ports.map((port) => probeConnection(this.#options, { host, port })),
    );
    return errors.find((error) => error !== undefined);
  }

  async close(wish: "keep" | "stop"): Promise<"kept" | "stopped"> {
    this.#isClosed = true;
    await this.#sync();
    this.#retryTimer?.[Symbol.dispose]();
    const isNeeded = this.#desired === undefined || hasPorts(this.#desired.state);
    const isAllowed = wish === "keep" && this.#options.settings.gracePeriodMs > 0;
    if (!isNeeded || !isAllowed || this.#connection?.outlivesAgent !== true) {
      await this.#stop();
      return "stopped";
    }
    this.#options.logger.info("The proxy keeps serving without the agent", {
      pid: this.#connection.pid,
      seconds: this.#options.settings.gracePeriodMs / 1000,
    });
    this.#disconnect();
    return "kept";
  }

  async #trySync(): Promise<void> {
    if (this.#isClosed) return;
    try {
      if (this.#connection === undefined && this.#mayAdopt) await this.#adopt();
      await this.#deliverState();
      this.#error = "";
      this.#backoff.reset();
    } catch (error) {
      this.#handleFailure(error);
      this.#error = getErrorMessage(error);
    }
  }

  async #deliverState(): Promise<void> {
    if (this.#desired === undefined) return;
    const { state, source } = this.#desired;
    if (source === "disk" && this.#connection?.hasState === true) return;
    if (this.#connection !== undefined && this.#connection.identity !== this.#identity)
      await (hasPorts(state) ? this.#replace(this.#connection) : this.#stop());
    if (this.#connection === undefined && hasPorts(state)) await this.#start();
    const connection = this.#connection;
    if (connection === undefined) return;
    const changes = diffStates(connection.sent, state);
    connection.sent = state;
    // Declare the metrics, so that a port without traffic reports zeros.
    for (const [, { serviceName }] of changes.ports.set) this.#getMetrics(serviceName);
    await connection.link.call("apply", changes);
  }

  async #adopt(): Promise<void> {
    const { settings, logger } = this.#options;
    this.#mayAdopt = false;
    if (settings.directory === "") return;
    this.#identity ??= await this.#computeIdentity();
    try {
      const { pid } = await this.#connect(connect(getControlSocketPath(settings)));
      logger.info("Connected to the running proxy", { pid });
    } catch (error) {
      // Any other error means that no proxy is running.
      if (isTimeout(error))
        logger.warn("The running proxy does not respond; kill it to release its ports");
    }
  }

  async #start(): Promise<void> {
    const [file = "", ...args] = await this.#buildCommand("first");
    const child = spawn(file, args, {
      detached: true,
      cwd: "/",
      env: {},
      stdio: ["ignore", "ignore", "pipe", "pipe"],
    });
    let output = "";
    child.stderr?.on(
      "data",
      (chunk) => (output = `${output}${chunk}`.slice(0, MAX_STARTUP_OUTPUT_LENGTH)),
    );
    const closed = new Promise((resolve) => child.once("close", resolve));
    await once(child, "spawn");
    child.unref();
    const [, , , socket] = child.stdio;
    assert(socket instanceof Socket && child.pid !== undefined, "the process has a pipe");
    try {
      await Promise.all([moveToHelperCgroup(child.pid), this.#connect(socket)]);
    } catch (error) {
      child.kill("SIGKILL");
      crashOnBug(error);
      await waitAtMost(this.#options.clock, CHECK_TIMEOUT_MS, closed);
      const reason = output.replace(/\s+/g, " ").trim() || getErrorMessage(error);
      throw new KvorumError("unavailable", `the proxy process failed to start: ${reason}`);
    } finally {
      child.stderr?.destroy();
    }
    this.#options.logger.info("Started the proxy", { pid: child.pid });
  }

  /** Replaces a proxy process whose release or settings are outdated, keeping its ports open. */
  async #replace({ link, pid }: Connection): Promise<void> {
    const { logger } = this.#options;
    logger.info("Replacing the proxy, because its program or settings have changed", { pid });
    try {
      await link.call("replace", await this.#buildCommand("successor"));
    } catch (error) {
      crashOnBug(error);
      logger.warn("Failed to hand over the proxy's ports; restarting it instead", { error });
      return this.#stop();
    }
    this.#disconnect();
    await this.#adopt();
  }

  /** Stops the process, and waits until its ports are closed. */
  async #stop(): Promise<void> {
    const connection = this.#connection;
    this.#connection = undefined;
    await connection?.link.call("stop").catch((error: unknown) => killIfHung(connection, error));
    connection?.link.close();
  }

  async #connect(socket: Socket): Promise<Connection> {
    const { clock, logger } = this.#options;
    const link = ProcessLink.overSocket(clock, socket, {
      report: (report) => recordReport(report, logger, this.#getMetrics),
    });
    try {
      const connection = { ...(await link.call("describe")), link, sent: undefined };
      this.#connection = connection;
      void link.closed.then(() => {
        if (this.#connection === connection)
          this.#handleFailure(new Error("the proxy process has exited"));
      });
      return connection;
    } catch (error) {
      link.close();
      throw error;
    }
  }

  #disconnect(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.link.close();
  }

  #handleFailure(error: unknown): void {
    crashOnBug(error);
    const { clock, logger } = this.#options;
    if (this.#connection !== undefined) killIfHung(this.#connection, error);
    this.#disconnect();
    this.#mayAdopt = true;
    // A proxy without ports exits by itself.
    const isExpected = this.#desired === undefined || !hasPorts(this.#desired.state);
    if (this.#isClosed || isExpected) return;
    const message = getErrorMessage(error);
    if (message !== this.#error)
      logger.warn("The proxy is not running; restarting it", { error: message });
    this.#retryTimer?.[Symbol.dispose]();
    this.#retryTimer = clock.after(this.#backoff.nextMs(), () => void this.#sync());
  }

  async #buildCommand(role: ProxyArguments["role"]): Promise<readonly string[]> {
    // Read the program again, because a package upgrade may have replaced it.
    this.#identity = await this.#computeIdentity();
    const own: ProxyArguments = {
      role,
      identity: this.#identity,
      settings: this.#options.settings,
    };
    return withoutAdminCapabilities([process.execPath, this.#program, JSON.stringify(own)]);
  }

  async #computeIdentity(): Promise<string> {
    return createHash("sha256")
      .update(await readFile(this.#program))
      .update(JSON.stringify([this.#program, process.version, this.#options.settings]))
      .digest("base64url");
  }

  readonly #getMetrics = (service: string) => createTrafficMetrics(this.#options.metrics, service);
}

function killIfHung({ pid }: Connection, error: unknown): void {
  if (isTimeout(error)) sendSignal(pid, "SIGKILL");
}
