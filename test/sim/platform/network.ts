import type {
  Connection,
  ConnectionHandlers,
  DatagramHandlers,
  DatagramSocket,
  Listener,
  Network,
} from "../../../src/lib/platform/index.ts";
import { ConnectError } from "../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import type { SimProcess } from "../engine/process.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { SimConnection } from "./connection.ts";
import type { Links } from "./links.ts";

type Accept = (connection: Connection) => ConnectionHandlers;

interface TcpListener {
  readonly process: SimProcess;
  readonly accept: Accept;
}

interface UdpBinding {
  readonly process: SimProcess;
  readonly handlers: DatagramHandlers;
}

const FIRST_FREE_PORT = 40_000;

/**
 * Simulates all hosts and connections. Each host is an IP address, and each process gets its own
 * `Network`.
 */
export class SimInternet {
  readonly scheduler: Scheduler;
  readonly links: Links;
  /** The second address from which a host opens its connections, if it has one. */
  readonly sourceAddresses = new Map<string, string>();
  readonly #listeners = new Map<string, TcpListener>();
  readonly #blockedPorts = new Set<string>();
  readonly #udpBindings = new Map<string, UdpBinding>();
  readonly #open = new Set<SimConnection>();
  #nextPort = FIRST_FREE_PORT;

  constructor(scheduler: Scheduler, links: Links) {
    this.scheduler = scheduler;
    this.links = links;
    links.onHeal(() => {
      for (const connection of [...this.#open]) connection.flow();
    });
  }

  /**
   * Returns the network interface of a process on `host`. Its listeners close when the process
   * dies.
   */
  network(process: SimProcess, host: string): Network {
    process.onKill(() => this.#died(process));
    return {
      connect: (address, handlers, timeoutMs) =>
        this.#connect({ process, host, address, handlers, timeoutMs }),
      listen: async (address, accept) => this.#listen({ process, host, address, accept }),
      bindDatagrams: async (address, handlers) => this.#bind({ process, host, address, handlers }),
      resolve: async (name) => [name],
    };
  }

  /** Resets all connections of a host, as the OS does when a process crashes. */
  closeAll(host: string): void {
    for (const connection of [...this.#open]) if (connection.isOn(host)) connection.reset();
  }

  /** Breaks one connection of the host, if it has any. */
  breakOne(host: string, choose: (count: number) => number): boolean {
    const candidates = [...this.#open].filter((connection) => connection.isOn(host));
    candidates[choose(candidates.length)]?.reset();
    return candidates.length > 0;
  }

  forget(connection: SimConnection): void {
    this.#open.delete(connection);
  }

  async #listen(options: {
    readonly process: SimProcess;
    readonly host: string;
    readonly address: string;
    readonly accept: Accept;
  }): Promise<Listener> {
    const { process, host, accept } = options;
    const [ip = "", port = "0"] = splitAddress(options.address);
    if (ip !== host && ip !== "0.0.0.0")
      throw new KvorumError(
        "unavailable",
        `Cannot listen on "${options.address}": not an address of this machine`,
      );
    const address = `${host}:${port === "0" ? this.#freePort() : port}`;
    await new Promise<void>((resolve) => void process.schedule(0.01, "io", resolve));
    if (this.#listeners.has(address))
      throw new KvorumError("unavailable", `Cannot listen on "${address}": in use`);
    this.#listeners.set(address, { process, accept });
    return {
      address,
      [Symbol.asyncDispose]: async () => {
        if (this.#listeners.get(address)?.process === process) this.#listeners.delete(address);
      },
    };
  }

  /**
   * Binds a UDP socket that silently drops, duplicates and reorders datagrams according to the
   * fault profile.
   */
  #bind(options: {
    readonly process: SimProcess;
    readonly host: string;
    readonly address: string;
    readonly handlers: DatagramHandlers;
  }): DatagramSocket {
    const { process, host, handlers } = options;
    const [ip = "", port = "0"] = splitAddress(options.address);
    if (ip !== host && ip !== "0.0.0.0")
      throw new KvorumError(
        "unavailable",
        `Cannot bind to "${options.address}": not an address of this machine`,
      );
    const own = { host, port: port === "0" ? this.#freePort() : Number(port) };
    const address = `${own.host}:${own.port}`;
    if (this.#udpBindings.has(address))
      throw new KvorumError("unavailable", `Cannot bind to "${options.address}": in use`);
    this.#udpBindings.set(address, { process, handlers });
    const { links, scheduler } = this;
    const carry = (bytes: Buffer, to: { readonly host: string; readonly port: number }): void => {
      const latencyMs = links.latencyMs([host, to.host]) * (links.shouldReorder() ? 3 : 1);
      scheduler.scheduleGlobal(latencyMs, () => {
        const binding = this.#udpBindings.get(`${to.host}:${to.port}`);
        if (binding !== undefined && !this.#isBlocked(host, to.host, to.port))
          scheduler.schedule(0, "io", binding.process, () =>
            binding.handlers.onMessage(Buffer.from(bytes), own),
          );
      });
    };
    return {
      address,
      send: (bytes, to) => {
        if (links.unroutable.has(to.host)) {
          const error = new KvorumError("unavailable", `Cannot send to ${to.host}: no route`);
          process.schedule(0, "io", () => handlers.onSendFailed(to, error));
          return;
        }
        const copy = Buffer.from(bytes);
        if (!links.shouldDrop([host, to.host])) carry(copy, to);
        if (links.shouldDuplicate()) carry(copy, to);
      },
      [Symbol.asyncDispose]: async () => {
        if (this.#udpBindings.get(address)?.process === process) this.#udpBindings.delete(address);
      },
    };
  }

  /** Drops datagrams and new connections to `port` that `host` sends or would receive. */
  blockPort(host: string, port: number): Disposable {
    const key = `${host}:${port}`;
    this.#blockedPorts.add(key);
    return { [Symbol.dispose]: () => void this.#blockedPorts.delete(key) };
  }

  #isBlocked(from: string, to: string, port: number): boolean {
    return (
      this.links.blocked(from, to) ||
      [from, to].some((host) => this.#blockedPorts.has(`${host}:${port}`))
    );
  }

  #connect(options: {
    process: SimProcess;
    host: string;
    address: string;
    handlers: Accept;
    timeoutMs: number;
  }): Promise<Connection> {
    const { process, host, address, handlers } = options;
    const [ip = "", port] = splitAddress(address);
    const { links, scheduler } = this;
    return new Promise((resolve, reject) => {
      let settled = false;
      const refuse = (why: string | Error): void => {
        if (!settled) reject(new ConnectError(address, why));
        settled = true;
      };
      if (links.unroutable.has(ip))
        return refuse(Object.assign(new Error("no route"), { code: "EHOSTUNREACH" }));
      process.schedule(options.timeoutMs, "timer", () => refuse("timed out"));
      scheduler.scheduleGlobal(links.streamLatencyMs([host, ip]), () => {
        if (this.#isBlocked(host, ip, Number(port))) return;
        const listener = this.#listeners.get(address);
        if (listener === undefined) {
          if (!links.blocked(ip, host))
            process.schedule(links.streamLatencyMs([ip, host]), "io", () =>
              refuse(Object.assign(new Error("refused"), { code: "ECONNREFUSED" })),
            );
          return;
        }
        if (links.blocked(ip, host)) return;
        const [near, far] = this.#pair({ process, host, door: listener, ip, address });
        scheduler.schedule(0, "io", listener.process, () => far.attach(listener.accept(far)));
        process.schedule(links.streamLatencyMs([ip, host]), "io", () => {
          if (settled || !near.usable) return settled ? near.destroy() : refuse("reset");
          settled = true;
          near.attach(handlers(near));
          resolve(near);
        });
      });
    });
  }

  #pair(ends: {
    process: SimProcess;
    host: string;
    door: TcpListener;
    ip: string;
    address: string;
  }): readonly [SimConnection, SimConnection] {
    const local = `${this.sourceAddresses.get(ends.host) ?? ends.host}:${this.#freePort()}`;
    const near = new SimConnection(this, {
      process: ends.process,
      local,
      remote: ends.address,
      host: ends.host,
      peerHost: ends.ip,
    });
    const far = new SimConnection(this, {
      process: ends.door.process,
      local: ends.address,
      remote: local,
      host: ends.ip,
      peerHost: ends.host,
    });
    near.joinTo(far);
    far.joinTo(near);
    this.#open.add(near).add(far);
    return [near, far];
  }

  #freePort(): number {
    this.#nextPort++;
    return this.#nextPort;
  }

  #died(process: SimProcess): void {
    for (const [address, listener] of this.#listeners)
      if (listener.process === process) this.#listeners.delete(address);
    for (const [address, binding] of this.#udpBindings)
      if (binding.process === process) this.#udpBindings.delete(address);
  }
}

function splitAddress(address: string): readonly string[] {
  const colon = address.lastIndexOf(":");
  return [address.slice(0, colon), address.slice(colon + 1)];
}
