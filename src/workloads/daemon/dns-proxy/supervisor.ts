import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { connect } from "node:net";
import { fileURLToPath } from "node:url";
import type { DnsServer } from "../../../api/dns/index.ts";
import {
  type Clock,
  type Logger,
  moveToHelperCgroup,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { NameState, TrafficRouter } from "../../agent/network/proxy/index.ts";
import {
  MAX_SOCKET_PATH_BYTES,
  ProcessLink,
  spawnHelper,
} from "../../agent/network/proxy-process/index.ts";
import { POLL_INTERVAL_MS, RESTART_DELAY_MS } from "./limits.ts";
import type { DnsProxyArguments, DnsProxyCalls } from "./protocol.ts";

/** How long a new agent without a leader leaves the queries to the previous proxy. */
const TAKEOVER_TIMEOUT_MS = 10_000;
/** Maximum number of services per message, so that encoding one does not stall the agent. */
const SERVICES_PER_MESSAGE = 50;

interface DnsProxySupervisorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly traffic: Pick<TrafficRouter, "nameState" | "hasCurrentNames">;
  readonly proxy: DnsProxyArguments;
  isNeeded(): boolean;
}

/** Runs the DNS proxy while the node needs it, and keeps its copy of the names current. */
export class DnsProxySupervisor {
  readonly #options: DnsProxySupervisorOptions;
  readonly #program = fileURLToPath(new URL("./dns-proxy.mjs", import.meta.url));
  #lastError = "";

  constructor(options: DnsProxySupervisorOptions) {
    this.#options = options;
  }

  /** Leaves the queries to the previous agent's proxy, if any, until this agent knows the names. */
  async waitForTakeover(signal: AbortSignal): Promise<void> {
    const { clock, traffic, proxy } = this.#options;
    const previous = connect(proxy.socketPath)
      .on("error", () => undefined)
      .resume();
    const deadline = clock.now() + TAKEOVER_TIMEOUT_MS;
    // Without a leader, the saved routing table has to do. A locked agent does not even have that.
    const isReady = (): boolean =>
      traffic.hasCurrentNames || (clock.now() >= deadline && traffic.nameState.services.length > 0);
    while (!signal.aborted && !previous.destroyed && !isReady())
      await sleepUnlessAborted(clock, POLL_INTERVAL_MS, signal);
    previous.destroy();
  }

  /** Whether the previous agent may have left a proxy that containers are using. */
  get hasPredecessor(): boolean {
    return this.#options.isNeeded() && existsSync(this.#options.proxy.socketPath);
  }

  /** Supervises the proxy until `signal` aborts, and then leaves it running if it is needed. */
  async run(server: DnsServer, signal: AbortSignal): Promise<void> {
    const { clock, logger, proxy, isNeeded } = this.#options;
    const isPossible = proxy.gracePeriodMs > 0 && existsSync(this.#program);
    if (!isPossible || !isNeeded()) await rm(proxy.socketPath, { force: true });
    while (isPossible && !signal.aborted) {
      try {
        if (isNeeded()) await this.#runProcess(server, signal);
        await sleepUnlessAborted(clock, POLL_INTERVAL_MS, signal);
      } catch (cause) {
        crashOnBug(cause);
        const error = getErrorMessage(cause);
        if (error !== this.#lastError && !signal.aborted)
          logger.warn(
            "The DNS proxy is not running, so containers need the agent to resolve names; retrying",
            { error },
          );
        this.#lastError = error;
        await sleepUnlessAborted(clock, RESTART_DELAY_MS, signal);
      }
    }
  }

  async #runProcess(server: DnsServer, signal: AbortSignal): Promise<void> {
    const { clock, logger, proxy, isNeeded } = this.#options;
    if (Buffer.byteLength(proxy.socketPath) > MAX_SOCKET_PATH_BYTES)
      throw new Error(`${proxy.socketPath} is too long for a socket; shorten data_dir`);
    const child = spawnHelper(this.#program, proxy);
    const link = ProcessLink.overIpc<DnsProxyCalls>(clock, child, {
      resolve: async ({ message, ip }) => {
        const response = await server.respond(Buffer.from(message, "base64"), {
          transport: "udp",
          ip,
        });
        return response?.toString("base64") ?? "";
      },
    });
    try {
      if (child.pid !== undefined) await moveToHelperCgroup(child.pid);
      let sent = await this.#sendNames(link, undefined);
      await link.call("listen");
      logger.info("Started the DNS proxy", { pid: child.pid });
      this.#lastError = "";
      while (!signal.aborted && isNeeded()) {
        await sleepUnlessAborted(clock, POLL_INTERVAL_MS, signal);
        if (!link.isOpen) throw new Error("the process has exited");
        sent = await this.#sendNames(link, sent);
      }
      if (isNeeded()) return;
      child.kill("SIGKILL");
      await rm(proxy.socketPath, { force: true });
    } catch (error) {
      child.kill("SIGKILL");
      throw error;
    } finally {
      link.close();
    }
  }

  /** Sends the changes since `sent`, and returns the state that the proxy then has. */
  async #sendNames(
    link: ProcessLink<DnsProxyCalls>,
    sent: NameState | undefined,
  ): Promise<NameState> {
    const state = this.#options.traffic.nameState;
    if (state === sent) return state;
    const known = new Set(sent?.services);
    const changed = state.services.filter((service) => !known.has(service));
    for (let start = 0; start < changed.length; start += SERVICES_PER_MESSAGE)
      await link.call("update", { services: changed.slice(start, start + SERVICES_PER_MESSAGE) });
    const ids = new Set(state.services.map(({ id }) => id));
    const removed = [...known].map(({ id }) => id).filter((id) => !ids.has(id));
    const { local } = state;
    await link.call("update", { removed, ...(!deepEqual(local, sent?.local) && { local }) });
    return state;
  }
}
