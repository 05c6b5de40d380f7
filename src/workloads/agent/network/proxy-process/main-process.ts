import { spawn } from "node:child_process";
import { type Server, Socket } from "node:net";
import {
  formatAddress,
  type HostPort,
  type Logger,
  realClock,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import {
  EMPTY_PROXY_STATE,
  type LocalProxy,
  listenOnPort,
  type ProxyState,
  type ProxyStatus,
} from "../proxy/index.ts";
import { ControlSocket } from "./control-socket.ts";
import { CALL_TIMEOUT_MS, DRAIN_TIMEOUT_MS, SUPERVISION_INTERVAL_MS } from "./limits.ts";
import { type CallHandlers, ProcessLink } from "./link.ts";
import { createProcessProxy } from "./process-proxy.ts";
import { getControlSocketPath, hasPorts, type ProxyArguments } from "./protocol.ts";
import { type Reporter, recordReport } from "./reporter.ts";
import { applyStateChanges, omitUdpPorts, type ProxyStateChanges } from "./state-changes.ts";
import { WorkerPool } from "./worker-pool.ts";

/** The file descriptor of the link to the agent that has started the process. */
const AGENT_FD = 3;

/** The proxy's main process, which owns the listening sockets and takes the agent's calls. */
export class MainProcess {
  readonly #arguments: ProxyArguments;
  readonly #reporter: Reporter;
  readonly #logger: Logger;
  readonly #proxy: LocalProxy;
  readonly #workers: WorkerPool;
  /** The servers that have listened, by address. */
  readonly #servers = new Map<string, Server>();
  #control: ControlSocket | undefined;
  #agent: ProcessLink | undefined;
  #predecessor: ProcessLink | undefined;
  #successor: ProcessLink | undefined;
  /** Whether the predecessor still listens, so that its sockets must be shared. */
  #isTakingOver = false;
  #state: ProxyState | undefined;
  #agentLostAt = realClock.now();
  /** The time since which the process has had no port to listen on. */
  #drainingSince: number | undefined;

  constructor(own: ProxyArguments, reporter: Reporter) {
    this.#arguments = own;
    this.#reporter = reporter;
    this.#logger = reporter.createLogger(["debug", "info", "warn", "error"]);
    this.#proxy = createProcessProxy(own.settings, reporter, this.#logger, this.#listen);
    this.#workers = new WorkerPool(own, this.#logger, this.#peerHandlers);
  }

  /** Serves until the process should exit. */
  async run(): Promise<void> {
    process.once("exit", () => {
      this.#workers.kill();
      this.#control?.remove();
    });
    await this.#openControlSocket();
    if (this.#arguments.role === "first") this.#acceptAgent(new Socket({ fd: AGENT_FD }));
    else {
      this.#isTakingOver = true;
      this.#predecessor = ProcessLink.overIpc(realClock, process, this.#peerHandlers);
      // The first message tells the predecessor that the control socket has moved.
      await this.#predecessor.call("report", { logs: [], counts: [] });
    }
    while (await this.#isNeeded()) await sleepUnlessAborted(realClock, SUPERVISION_INTERVAL_MS);
  }

  async #isNeeded(): Promise<boolean> {
    const since = this.#drainingSince;
    if (since !== undefined) {
      const isOver =
        realClock.now() - since > DRAIN_TIMEOUT_MS || (await this.#getStatus()).connections === 0;
      // The agent may have sent new ports in the meantime.
      if (isOver && this.#drainingSince === since) return false;
    }
    // After a handover, only the successor has the control socket, so it decides when both exit.
    if (this.#successor !== undefined) return this.#successor.isOpen;
    if (this.#control?.isCurrent === false) return false;
    const graceMs = this.#arguments.settings.gracePeriodMs;
    // A successor waits for the agent to connect to it, even if the grace period is zero.
    const limitMs = this.#agent === undefined ? Math.max(graceMs, CALL_TIMEOUT_MS) : graceMs;
    return this.#agent?.isOpen === true || realClock.now() - this.#agentLostAt < limitMs;
  }

  get #outlivesAgent(): boolean {
    return this.#control !== undefined && this.#arguments.settings.gracePeriodMs > 0;
  }

  async #openControlSocket(): Promise<void> {
    const { role, settings } = this.#arguments;
    if (settings.directory === "") return;
    try {
      const path = getControlSocketPath(settings);
      this.#control = await ControlSocket.open(path, (socket) => this.#acceptAgent(socket));
    } catch (error) {
      if (role === "successor") throw error;
      this.#logger.warn("The proxy will stop with the agent, because it has no control socket", {
        error,
      });
    }
  }

  #acceptAgent(socket: Socket): void {
    const link: ProcessLink = ProcessLink.overSocket(realClock, socket, {
      describe: () => {
        this.#setAgent(link);
        const { identity } = this.#arguments;
        const hasState = this.#state !== undefined || this.#isTakingOver;
        return { pid: process.pid, identity, hasState, outlivesAgent: this.#outlivesAgent };
      },
      apply: (changes) => this.#apply(changes),
      getStatus: () => this.#getStatus(),
      replace: (command) => this.#startSuccessor(command),
      stop: () => process.exit(0),
    });
  }

  #setAgent(link: ProcessLink): void {
    this.#agent?.close();
    this.#agent = link;
    this.#reporter.setRecipient(link);
    void link.closed.then(() => {
      this.#agentLostAt = realClock.now();
      if (this.#agent === link && !this.#outlivesAgent && this.#successor === undefined)
        process.exit(0);
    });
  }

  /** Handles the calls of workers, the predecessor and the successor. */
  readonly #peerHandlers: CallHandlers = {
    getSocket: ({ host, port }) => {
      const server = this.#servers.get(formatAddress(host, port));
      return server?.listening === true ? server : undefined;
    },
    report: (report) =>
      recordReport(report, this.#logger, (service) => this.#reporter.getMetrics(service)),
  };

  readonly #listen = async (server: Server, at: HostPort): Promise<void> => {
    // Share the socket of the process being replaced. If that has exited, bind the port instead.
    const shared = this.#isTakingOver
      ? await this.#predecessor?.call("getSocket", at).catch(() => undefined)
      : undefined;
    await listenOnPort(server, at, shared);
    this.#servers.set(formatAddress(at.host, at.port), server);
  };

  async #apply(changes: ProxyStateChanges): Promise<void> {
    const state = applyStateChanges(this.#state ?? EMPTY_PROXY_STATE, changes);
    this.#state = state;
    this.#drainingSince = hasPorts(state) ? undefined : (this.#drainingSince ?? realClock.now());
    if (this.#isTakingOver) {
      // Both processes accept on the same sockets for a moment, so no connection is refused.
      await this.#proxy.apply(omitUdpPorts(state));
      await this.#predecessor?.call("drain").catch(() => this.#predecessor?.close());
      this.#isTakingOver = false;
    }
    await this.#proxy.apply(state);
    await this.#workers.apply(state);
  }

  async #getStatus(): Promise<ProxyStatus> {
    const [own, workers, predecessor] = await Promise.all([
      this.#proxy.getStatus(),
      this.#workers.listStatuses(),
      this.#predecessor?.call("getStatus").catch(() => this.#predecessor?.close()),
    ]);
    const all = [own, ...workers, ...(predecessor ? [predecessor] : [])];
    return {
      ports: this.#isTakingOver ? { ...predecessor?.ports, ...own.ports } : own.ports,
      ingressErrors: own.ingressErrors,
      requests: all.flatMap(({ requests = [] }) => requests),
      activeTasks: all.flatMap(({ activeTasks }) => activeTasks),
      connections: all.reduce((sum, { connections }) => sum + connections, 0),
    };
  }

  /**
   * Starts the process that replaces this one. Only a parent can pass sockets to another Node.js
   * process, so the agent cannot do this itself. This process exits if the successor does.
   */
  async #startSuccessor([file = "", ...args]: readonly string[]): Promise<void> {
    const child = spawn(file, args, {
      detached: true,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    const successor = ProcessLink.overIpc(realClock, child, {
      ...this.#peerHandlers,
      getStatus: () => this.#getStatus(),
      drain: async () => {
        await Promise.all([this.#proxy.drain(), this.#workers.drain()]);
        this.#drainingSince ??= realClock.now();
      },
    });
    this.#successor = successor;
    await Promise.race([new Promise((ready) => child.once("message", ready)), successor.closed]);
    if (!successor.isOpen) throw new Error("the new process has exited");
    this.#reporter.setRecipient(successor);
  }
}
