import { stat } from "node:fs/promises";
import { isIPv4, type Socket, SocketAddress } from "node:net";
import { endianness, networkInterfaces } from "node:os";
import { coalesceConcurrentCalls } from "../../util/async/coalesce-runs.ts";
import { memoizeByObject } from "../../util/memoize.ts";
import { readTextOrEmpty } from "../fs/read-text.ts";
import { getAcceptingServer, getSocketFd } from "../internals/socket.ts";
import { SO_PEERCRED, SOL_SOCKET } from "../linux.ts";
import { loadSystemCalls } from "../system-calls.ts";

/** The other end of an accepted connection, as far as the operating system can identify it. */
export type ConnectionOwner =
  /**
   * Root, the user running this process, or a user allowed by the Unix socket's file permissions.
   */
  | { readonly kind: "privileged" }
  | { readonly kind: "user"; readonly uid: number }
  /** The client is on another host or in another network namespace. */
  | { readonly kind: "remote" }
  /**
   * The client is a health check run by this process. The connection is untrusted, because any API
   * client could have registered a check with this URL.
   */
  | { readonly kind: "health-check" }
  /** The client is a local process, but the operating system does not report socket owners. */
  | { readonly kind: "unsupported" }
  /**
   * The client could not be identified, because it has closed its socket or `/proc/net` is not
   * readable.
   */
  | { readonly kind: "unknown" };

/**
 * Number of attempts to find a socket in `/proc/net`. The kernel lists sockets page by page and can
 * skip an entry if sockets open or close during the read.
 */
const LOOKUP_ATTEMPTS = 3;
const OTHERS_MAY_WRITE = 0o002;
/** The state of a listening socket in `/proc/net/tcp`. */
const TCP_LISTEN = "0A";

/** Whether this system reports the owners of local TCP connections. */
export const SUPPORTS_SOCKET_OWNER_LOOKUP: boolean = process.platform === "linux";

/** Local endpoints of the connections that health checks have open. */
const healthChecks = new Set<string>();

/** Identifies the client of an accepted connection. The result is cached per connection. */
export const getConnectionOwner: (socket: Socket) => Promise<ConnectionOwner> =
  memoizeByObject(identify);

/**
 * Resolves to true only if the kernel reports that the client is root or this process's user. The
 * permissions of a Unix socket are not enough.
 */
export async function isFromRootOrOwnUser(socket: Socket): Promise<boolean> {
  const isUnix = typeof getAcceptingServer(socket)?.address() === "string";
  const owner = await (isUnix ? readPeerCredentials(socket) : getConnectionOwner(socket));
  return owner.kind === "privileged";
}

/**
 * Identifies the program that an outgoing TCP connection has reached. That program may not have
 * accepted the connection yet, so the owner of its listening socket counts too.
 */
export function getListenerOwner(socket: Socket): Promise<ConnectionOwner> {
  return identifyTcpPeer(
    socket,
    (tables, peer, own) => findSocketOwner(tables, peer, own) ?? findListenerOwner(tables, peer),
  );
}

/**
 * Marks an outgoing connection as a health check, so that the agent's API does not grant it the
 * privileges of the agent's own user.
 */
export function markAsHealthCheckConnection(socket: Socket): void {
  const endpoint = getEndpoint(socket.localAddress, socket.localPort);
  if (endpoint === undefined) return;
  const key = `${endpoint} ${getEndpoint(socket.remoteAddress, socket.remotePort)}`;
  healthChecks.add(key);
  socket.once("close", () => healthChecks.delete(key));
}

async function identify(socket: Socket): Promise<ConnectionOwner> {
  const listener = getAcceptingServer(socket)?.address();
  if (typeof listener === "string") return identifyUnixPeer(socket, listener);
  return identifyTcpPeer(socket, findSocketOwner);
}

async function identifyTcpPeer(
  socket: Socket,
  findOwner: typeof findSocketOwner,
): Promise<ConnectionOwner> {
  const client = getEndpoint(socket.remoteAddress, socket.remotePort);
  const server = getEndpoint(socket.localAddress, socket.localPort);
  if (client === undefined || server === undefined) return { kind: "unknown" };
  if (healthChecks.has(`${client} ${server}`)) return { kind: "health-check" };
  const address = canonicalAddress(socket.remoteAddress ?? "");
  if (!isLocalAddress(address)) return { kind: "remote" };
  if (!SUPPORTS_SOCKET_OWNER_LOOKUP) return { kind: "unsupported" };
  for (let attempt = 0; attempt < LOOKUP_ATTEMPTS; attempt++) {
    const uid = findOwner(await readSocketTables(), client, server);
    // Discard the result if this socket has closed, because another process may have reused the
    // same pair of endpoints.
    if (socket.destroyed) break;
    if (uid !== undefined) return ownerWithUid(uid);
  }
  return { kind: "unknown" };
}

/**
 * Identifies the client of a Unix socket. If the socket is not world-writable, its file permissions
 * have already authorized the client.
 */
async function identifyUnixPeer(socket: Socket, path: string): Promise<ConnectionOwner> {
  const file = await stat(path).catch(() => undefined);
  if (file !== undefined && (file.mode & OTHERS_MAY_WRITE) === 0) return { kind: "privileged" };
  return readPeerCredentials(socket);
}

async function readPeerCredentials(socket: Socket): Promise<ConnectionOwner> {
  const calls = await loadSystemCalls();
  const fd = getSocketFd(socket) ?? -1;
  const ucred = Buffer.alloc(12); // pid, uid, gid
  const size = Buffer.alloc(4);
  size.writeUInt32LE(ucred.length);
  if (
    calls === undefined ||
    fd < 0 ||
    calls.getsockopt(fd, SOL_SOCKET, SO_PEERCRED, ucred, size) < 0
  )
    return { kind: "unknown" };
  return ownerWithUid(ucred.readUInt32LE(4));
}

function ownerWithUid(uid: number): ConnectionOwner {
  return uid === 0 || uid === process.geteuid?.() ? { kind: "privileged" } : { kind: "user", uid };
}

function isLocalAddress(address: string): boolean {
  if (address.startsWith("127.") || address === "::1") return true;
  return Object.values(networkInterfaces()).some((each) =>
    each?.some((own) => canonicalAddress(own.address) === address),
  );
}

/** Reads the kernel's TCP socket tables. A system without IPv6 has no second table. */
const readSocketTables = coalesceConcurrentCalls(async () => {
  const tables = await Promise.all(["/proc/net/tcp", "/proc/net/tcp6"].map(readTextOrEmpty));
  return tables.join("\n");
});

/**
 * Searches the text of `/proc/net/tcp` or `tcp6` for the socket that connects `client` to `server`
 * (both `address:port`). Returns the uid of its owner, or `undefined` if no process has the socket
 * open.
 */
export function findSocketOwner(
  tables: string,
  client: string,
  server: string,
): number | undefined {
  const isConnection = ({ local, remote }: ListedSocket): boolean =>
    local === client && remote === server;
  return listOpenSockets(tables, client).find(isConnection)?.uid;
}

/** Returns the uid of the process that accepts connections to `server` (`address:port`). */
function findListenerOwner(tables: string, server: string): number | undefined {
  const listeners = listOpenSockets(tables, server).filter(({ isListening }) => isListening);
  const port = getPort(server);
  // The kernel prefers a socket with the exact address to one with a wildcard.
  const addresses = [server, `0.0.0.0:${port}`, `:::${port}`];
  return addresses.flatMap((address) => listeners.filter(({ local }) => local === address))[0]?.uid;
}

interface ListedSocket {
  readonly local: string | undefined;
  readonly remote: string | undefined;
  readonly isListening: boolean;
  readonly uid: number;
}

/** Lists the sockets that a process has open on the port of `endpoint`. */
function listOpenSockets(tables: string, endpoint: string): ListedSocket[] {
  const hexPort = getPort(endpoint).toString(16).toUpperCase().padStart(4, "0");
  const lines = tables.match(new RegExp(`^ *\\d+: \\w+:${hexPort} .*`, "gm")) ?? [];
  return lines.flatMap((line) => {
    const [, local = "", remote = "", state, , , , uid, , inode] = line.trim().split(/ +/);
    // The kernel lists a socket that its process has closed with inode 0, and often with uid 0.
    if (inode === "0") return [];
    return {
      local: decodeEndpoint(local),
      remote: decodeEndpoint(remote),
      isListening: state === TCP_LISTEN,
      uid: Number(uid),
    };
  });
}

function getPort(endpoint: string): number {
  return Number(endpoint.slice(endpoint.lastIndexOf(":") + 1));
}

/** Decodes `ADDRESS:PORT` in hex, where the address consists of 32-bit words in host byte order. */
function decodeEndpoint(text: string): string | undefined {
  const [hex = "", port = ""] = text.split(":");
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  const address =
    bytes.length === 4 ? bytes.join(".") : bytes.toString("hex").replace(/(.{4})(?!$)/g, "$1:");
  return getEndpoint(address, Number.parseInt(port, 16));
}

function getEndpoint(address: string | undefined, port: number | undefined): string | undefined {
  return address === undefined || port === undefined
    ? undefined
    : `${canonicalAddress(address)}:${port}`;
}

/** Compresses an IPv6 address, drops its zone, and unwraps an IPv4-mapped address. */
function canonicalAddress(address: string): string {
  if (isIPv4(address)) return address;
  const compressed = new SocketAddress({ address: address.replace(/%.*/, ""), family: "ipv6" })
    .address;
  return compressed.replace(/^::ffff:(?=\d+\.)/, "");
}
