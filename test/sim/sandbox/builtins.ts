import childProcess from "node:child_process";
import dgram from "node:dgram";
import dns from "node:dns/promises";
import fs from "node:fs";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import tls from "node:tls";
import type { MountTable } from "../disk/mounts.ts";
import { createFsPromises, createFsStreams, SYNCHRONOUS_FS } from "../disk/node-fs.ts";
import { createSystemError, type VirtualSocket } from "./socket.ts";
import type { SocketNetwork } from "./socket-network.ts";
import type { TimeGlobals } from "./time.ts";
import { SYNCHRONOUS_ZLIB } from "./zlib.ts";

/** The first byte of a TLS handshake, which is all that a simulated client sends of it. */
const CLIENT_HELLO = Buffer.of(0x16);

const CORES = 4;
const MACHINE = {
  hostname: () => "machine",
  networkInterfaces: () => ({}),
  homedir: () => "/home",
  tmpdir: () => "/tmp",
  release: () => "6.1.0",
  availableParallelism: () => CORES,
  cpus: () => Array.from({ length: CORES }, () => ({})),
  totalmem: () => 8 * 1024 ** 3,
};

type Sockets = Pick<SocketNetwork, "connect" | "adopt">;

interface ConnectOptions {
  readonly host: string;
  readonly port: number;
  readonly socket?: VirtualSocket;
}

/** An HTTPS server that presents its certificate, but does not encrypt. */
class HttpsServer extends http.Server {
  #chain = "";

  constructor(options: http.ServerOptions, listener?: http.RequestListener) {
    super(options, listener);
    for (const accept of this.listeners("connection"))
      this.on("secureConnection", (socket) => accept.call(this, socket));
    this.removeAllListeners("connection");
    this.on("connection", (socket) => this.#shakeHands(socket as unknown as VirtualSocket));
  }

  setSecureContext({ cert }: { readonly cert: string }): void {
    this.#chain = cert;
  }

  #shakeHands(socket: VirtualSocket): void {
    socket.resume().once("data", () => {
      socket.presentCertificates(this.#chain);
      this.emit("secureConnection", socket);
    });
  }
}

/** Creates the replacements for Node's modules that would reach the machine, keyed by name. */
export function createBuiltins(parts: {
  readonly sockets: Sockets;
  readonly mounts: Pick<MountTable, "resolve">;
  readonly time: TimeGlobals;
  readonly crypto: object;
}): Readonly<Record<string, object>> {
  const { sockets, mounts, time, crypto } = parts;
  return {
    ...createNetworkModules(sockets),
    crypto,
    zlib: SYNCHRONOUS_ZLIB,
    perf_hooks: { performance: time.performance },
    "timers/promises": {
      setTimeout: (ms: number) => new Promise<void>((resolve) => time.setTimeout(resolve, ms)),
      setImmediate: () => new Promise<void>((resolve) => time.setImmediate(resolve)),
    },
    os: MACHINE,
    fs: {
      ...replaceFunctions(fs, refuse),
      ...SYNCHRONOUS_FS,
      ...createFsStreams(mounts),
      existsSync: () => false,
    },
    "fs/promises": {
      ...replaceFunctions(fs.promises, async () => refuse()),
      ...createFsPromises(mounts),
    },
    "dns/promises": replaceFunctions(dns, refuse),
    child_process: replaceFunctions(childProcess, refuse),
    dgram: replaceFunctions(dgram, refuse),
    http2: replaceFunctions(http2, refuse),
  };
}

function createNetworkModules(sockets: Sockets): Readonly<Record<string, object>> {
  const connect = (options: ConnectOptions): VirtualSocket => sockets.connect(options);
  const connectTls = (options: ConnectOptions): VirtualSocket => {
    const socket = options.socket ?? connect(options);
    socket.write(CLIENT_HELLO);
    return socket;
  };
  class Agent extends http.Agent {}
  Object.assign(Agent.prototype, { createConnection: connect });
  const request = (options: http.RequestOptions, onResponse?: () => void): http.ClientRequest => {
    const hasTransport = options.agent || options.createConnection;
    return http.request(hasTransport ? options : { ...options, agent: new Agent() }, onResponse);
  };
  return {
    net: {
      ...net,
      connect,
      createConnection: connect,
      createServer: (...args: []) => sockets.adopt(net.createServer(...args)),
    },
    tls: { ...tls, connect: connectTls, createServer: refuse },
    http: {
      ...http,
      Agent,
      request,
      get: refuse,
      createServer: (...args: []) => sockets.adopt(http.createServer(...args)),
    },
    https: {
      Agent,
      Server: HttpsServer,
      request: refuse,
      get: refuse,
      createServer: (options: http.ServerOptions, listener?: http.RequestListener) =>
        sockets.adopt(new HttpsServer(options, listener)),
    },
  };
}

function refuse(): never {
  throw createSystemError("simulated call", "ENOENT");
}

function replaceFunctions(module: object, replacement: () => unknown): object {
  const entries = Object.entries(module);
  return Object.fromEntries(
    entries.map(([name, value]) => [name, typeof value === "function" ? replacement : value]),
  );
}
