import { spawn } from "node:child_process";
import dgram from "node:dgram";
import net from "node:net";
import { KvorumError } from "../../util/errors.ts";
import { parseAddress } from "../dial/index.ts";
import type {
  Connection,
  ConnectionHandlers,
  DatagramHandlers,
  DatagramSocket,
  Listener,
} from "../interfaces.ts";
import { wrapDatagramSocket } from "./datagrams.ts";
import { RealNetwork } from "./network.ts";

/**
 * Script for a helper process that opens a socket inside the namespace, passes it to the parent and
 * exits. A socket stays in the namespace where it was created.
 */
const OPEN_SOCKET_SCRIPT = `
const [kind, host, port] = process.argv.slice(1);
const fail = (error) => process.send({ error: error.message }, () => process.exit(1));
const give = (socket) => () => process.send({}, socket, () => process.exit(0));
if (kind === "udp") {
  const type = host.includes(":") ? "udp6" : "udp4";
  const socket = require("node:dgram").createSocket({ type, reuseAddr: true }).once("error", fail);
  socket.bind({ address: host, port: Number(port), exclusive: true }, give(socket));
} else {
  const server = require("node:net").createServer().once("error", fail);
  server.listen({ host, port: Number(port) }, give(server));
}`;

/**
 * Listens in another Linux network namespace, which requires privileges. Outgoing connections still
 * use this process's namespace. Several processes can bind a UDP port, and the last one receives.
 */
export class NamespaceNetwork extends RealNetwork {
  readonly #path: string;

  /** `path` is the namespace file, such as `/run/netns/NAME`. */
  constructor(path: string) {
    super();
    this.#path = path;
  }

  override async bindDatagrams(
    address: string,
    handlers: DatagramHandlers,
  ): Promise<DatagramSocket> {
    const socket = await this.#open("udp", address);
    if (!(socket instanceof dgram.Socket))
      throw new KvorumError("unavailable", `Cannot bind to ${address} in ${this.#path}`);
    return wrapDatagramSocket(socket, handlers);
  }

  override async listen(
    address: string,
    onConnection: (connection: Connection) => ConnectionHandlers,
  ): Promise<Listener> {
    return this.listenAt(await this.openServer(address), address, onConnection);
  }

  /** Opens a listening socket, which another server can adopt. */
  async openServer(address: string): Promise<net.Server> {
    const server = await this.#open("tcp", address);
    if (!(server instanceof net.Server))
      throw new KvorumError("unavailable", `Cannot listen on ${address} in ${this.#path}`);
    return server;
  }

  #open(kind: "udp" | "tcp", address: string): Promise<unknown> {
    const { host, port } = parseAddress(address);
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void =>
        reject(
          new KvorumError("unavailable", `Cannot listen on ${address} in ${this.#path}: ${reason}`),
        );
      const helper = [process.execPath, "-e", OPEN_SOCKET_SCRIPT, kind, host, String(port)];
      const args = [`--net=${this.#path}`, ...helper];
      const child = spawn("nsenter", args, { stdio: ["ignore", "ignore", "pipe", "ipc"] });
      let stderr = "";
      child.stderr?.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
      child.once("error", (error) => fail(error.message));
      child.once("message", (message, handle) => {
        if (handle === undefined || handle === null)
          fail(String((message as { readonly error?: string }).error));
        else resolve(handle);
      });
      // Fail if the helper exits without sending a socket. This has no effect once the socket has
      // been received.
      child.once("close", () => fail(stderr.trim()));
    });
  }
}
