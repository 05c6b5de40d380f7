import { Server as HttpServer } from "node:http";
import type { Server } from "node:net";
import type { SimProcess } from "../engine/process.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { createSystemError, SOCKET_LATENCY_MS, VirtualSocket } from "./socket.ts";

/** The address from which all callers connect. */
export const CALLER_HOST = "10.0.1.1";

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

interface Binding extends Endpoint {
  readonly server: Server;
  readonly process: SimProcess;
  readonly sockets: Set<VirtualSocket>;
  /** Finishes closing the server once it has no connections. */
  onDrained?: () => void;
}

/**
 * Connects the code that uses Node's servers and sockets directly: the HTTP APIs, their clients and
 * the join protocol. Partitions do not affect it. Agents talk to each other through `SimInternet`.
 */
export class SocketNetwork implements Disposable {
  readonly #scheduler: Scheduler;
  readonly #processes = new Map<string, SimProcess>();
  readonly #bindings = new Map<string, Binding>();
  readonly #cleanups: (() => void)[] = [];
  #lastPort = 20_000;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Makes `process` the owner of the servers that listen on `host` from now on. */
  attach(host: string, process: SimProcess): void {
    this.#processes.set(host, process);
  }

  connect({ host, port }: Endpoint): VirtualSocket {
    const near = new VirtualSocket(this.#scheduler);
    const binding = this.#bindings.get(`${host}:${port}`);
    const isOpen = binding?.process.alive === true;
    if (isOpen) this.#accept(binding, near);
    this.#scheduler.scheduleGlobal(SOCKET_LATENCY_MS, () => {
      if (isOpen) near.emit("connect");
      else near.destroy(createSystemError("connect", "ECONNREFUSED"));
    });
    return near;
  }

  /** Makes one of Node's servers listen on this network instead of the machine's. */
  adopt<S extends Server>(server: S): S {
    const closeServer = server.close.bind(server);
    // Closing stops the real timer with which an HTTP server checks its connections.
    this.#cleanups.push(() => server.removeAllListeners("close") && closeServer());
    let binding: Binding | undefined;
    const listen = (first: Endpoint | number, ...rest: unknown[]): S => {
      const endpoint = typeof first === "number" ? { port: first, host: String(rest[0]) } : first;
      const done = rest.at(-1);
      if (typeof done === "function") server.once("listening", () => done());
      binding = this.#bind(server, endpoint);
      return server;
    };
    const close = (done?: () => void): S => {
      if (done !== undefined) server.once("close", done);
      if (server instanceof HttpServer) server.closeIdleConnections();
      if (binding?.process.alive) this.#bindings.delete(`${binding.host}:${binding.port}`);
      if (binding === undefined || binding.sockets.size === 0) closeServer();
      else binding.onDrained = closeServer;
      binding = undefined;
      return server;
    };
    const address = (): object => ({ address: binding?.host, port: binding?.port, family: "IPv4" });
    Object.defineProperty(server, "listening", { get: () => binding !== undefined });
    return Object.assign(server, { listen, close, address });
  }

  [Symbol.dispose](): void {
    for (const cleanUp of this.#cleanups) cleanUp();
  }

  #bind(server: Server, { host, port: requested }: Endpoint): Binding | undefined {
    const port = requested || ++this.#lastPort;
    const process = this.#processes.get(host);
    if (process === undefined || this.#bindings.get(`${host}:${port}`)?.process.alive) {
      const error = createSystemError("listen", process ? "EADDRINUSE" : "EADDRNOTAVAIL");
      this.#scheduler.scheduleGlobal(0, () => server.emit("error", error));
      return undefined;
    }
    // Node measures these timeouts in real time.
    Object.assign(server, { headersTimeout: 0, requestTimeout: 0 });
    const binding: Binding = { host, port, server, process, sockets: new Set() };
    this.#bindings.set(`${host}:${port}`, binding);
    process.onKill(() => {
      for (const socket of binding.sockets) socket.resetPeer();
    });
    process.schedule(0, "io", () => server.emit("listening"));
    return binding;
  }

  #accept(binding: Binding, near: VirtualSocket): void {
    const { server, process, sockets } = binding;
    const far = new VirtualSocket(this.#scheduler, process);
    const caller = { host: CALLER_HOST, port: ++this.#lastPort };
    Object.assign(near, { peer: far }, toAddressFields(caller, binding));
    Object.assign(far, { peer: near }, toAddressFields(binding, caller));
    sockets.add(far);
    far.once("close", () => {
      sockets.delete(far);
      if (sockets.size === 0) binding.onDrained?.();
    });
    process.schedule(0, "io", () =>
      server.listening ? server.emit("connection", far) : far.resetAndDestroy(),
    );
  }
}

function toAddressFields(local: Endpoint, remote: Endpoint): Partial<VirtualSocket> {
  return {
    localAddress: local.host,
    localPort: local.port,
    remoteAddress: remote.host,
    remotePort: remote.port,
  };
}
