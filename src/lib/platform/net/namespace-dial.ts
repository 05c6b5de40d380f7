import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { isIPv6, Socket } from "node:net";
import { assert } from "../../util/assert.ts";
import {
  DialError,
  type DialTimeoutOptions,
  describeDialError,
  dial,
  dialTls,
  formatAddress,
  type TlsDialTarget,
} from "../dial/index.ts";
import { AF_INET, AF_INET6, CLONE_NEWNET, SOCK_NONBLOCK_CLOEXEC, SOCK_STREAM } from "../linux.ts";
import { loadSystemCalls } from "../system-calls.ts";
import { realClock } from "../time/clock.ts";
import { Deadline } from "../time/deadline.ts";

export interface NamespacedDialTarget {
  /** The host to connect to. It must be an IP address if `namespace` is set. */
  readonly host: string;
  readonly port: number;
  /** Path of the network namespace from which to connect. Defaults to this process's namespace. */
  readonly namespace?: string | undefined;
}

/**
 * Connects over TCP without a proxy. Connecting from another network namespace requires
 * CAP_SYS_ADMIN. Rejects with `DialError`.
 */
export async function dialInNamespace(
  { host, port, namespace }: NamespacedDialTarget,
  limits: DialTimeoutOptions,
): Promise<Socket> {
  if (namespace === undefined) return dial({ host, port }, limits);
  using deadline = new Deadline(realClock, limits.timeoutMs, limits.signal);
  let socket: Socket | undefined;
  try {
    const fd = await openSocket(namespace, isIPv6(host) ? AF_INET6 : AF_INET);
    // Reading must not start before the socket is connected.
    const options = { fd, manualStart: true };
    socket = new Socket(options).connect({ host, port });
    await once(socket, "connect", { signal: deadline.signal });
    return socket;
  } catch (error) {
    socket?.on("error", () => undefined).destroy();
    const address = formatAddress(host, port);
    const message = deadline.hasExpired
      ? `dial tcp ${address}: i/o timeout`
      : describeDialError(error, address);
    throw new DialError("dial", message, error);
  }
}

/** Like `dialInNamespace`, followed by a TLS handshake. */
export function dialTlsInNamespace(
  target: NamespacedDialTarget & TlsDialTarget,
  limits: DialTimeoutOptions,
): Promise<Socket> {
  return dialTls(target, limits, () => dialInNamespace(target, limits));
}

/**
 * Creates a socket in another network namespace by briefly switching the current thread into that
 * namespace. No other code runs on the thread during the switch, and the socket stays in the
 * namespace afterward. Using a helper process for this would cost about 40 ms per connection.
 */
async function openSocket(namespace: string, family: number): Promise<number> {
  const calls = await loadSystemCalls();
  if (calls === undefined)
    throw new Error("connecting from another network namespace requires the koffi package");
  using own = openNamespace("/proc/thread-self/ns/net");
  using other = openNamespace(namespace);
  if (calls.setns(other.fd, CLONE_NEWNET) < 0) throw new Error(`setns: ${calls.lastError()}`);
  const fd = calls.socket(family, SOCK_STREAM | SOCK_NONBLOCK_CLOEXEC, 0);
  const failure = fd < 0 ? calls.lastError() : undefined;
  assert(calls.setns(own.fd, CLONE_NEWNET) === 0, "cannot return to the agent's network namespace");
  if (failure !== undefined) throw new Error(`socket: ${failure}`);
  return fd;
}

function openNamespace(path: string): { readonly fd: number } & Disposable {
  const fd = openSync(path, "r");
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
