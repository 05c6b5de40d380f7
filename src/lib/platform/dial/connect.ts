import {
  connect,
  isIP,
  isIPv6,
  type Socket,
  type SocketConstructorOpts,
  type TcpSocketConnectOpts,
} from "node:net";
import { systemResolver } from "./names/resolver.ts";
import { Timer } from "./timer.ts";

/**
 * Delay before the other address family is tried in parallel. Same as Go; RFC 8305 recommends 250
 * ms.
 */
const CONNECT_FALLBACK_DELAY_MS = 300;
/** Minimum timeout per address, if that much time remains. Same as Go. */
const MIN_PER_ADDRESS_TIMEOUT_MS = 2_000;

export interface ConnectOptions {
  /** Total timeout, covering the DNS lookup and all addresses. */
  readonly timeoutMs: number;
  /** Cancels the attempt. Has no effect once connected. */
  readonly signal?: AbortSignal | undefined;
  readonly socket?:
    | (SocketConstructorOpts & Omit<Partial<TcpSocketConnectOpts>, "host" | "port">)
    | undefined;
}

/** The connection attempt timed out. */
class ConnectTimeoutError extends Error {
  readonly code = "ETIMEDOUT";
  readonly address: string;
  readonly port: number;

  constructor(address: string, port: number, ms: number) {
    super(`no answer in ${Math.round(ms)} ms`);
    this.address = address;
    this.port = port;
  }
}

/**
 * Connects to a host over TCP as Go does: tries its addresses in order, each with a share of the
 * timeout, and races the other address family after a short delay (RFC 8305). Node's own
 * implementation allows only 250 ms per address. Rejects with the first address's error.
 */
export async function connectToHost(
  host: string,
  port: number,
  { timeoutMs, signal, socket }: ConnectOptions,
): Promise<Socket> {
  if (isIP(host) !== 0) return connectToAddress(host, port, timeoutMs, { signal, socket });
  const deadline = performance.now() + timeoutMs;
  const end = new AbortController();
  const onAbort = (): void => end.abort(signal?.reason);
  const timer = new Timer(timeoutMs, () =>
    end.abort(new ConnectTimeoutError(host, port, timeoutMs)),
  );
  signal?.addEventListener("abort", onAbort, { once: true });
  if (signal?.aborted === true) onAbort();
  try {
    return await connectToAnyAddress(await systemResolver.lookUp(host, end.signal), port, {
      deadline,
      signal: end.signal,
      socket,
    });
  } catch (error) {
    throw signal?.aborted === true ? signal.reason : error;
  } finally {
    timer[Symbol.dispose]();
    signal?.removeEventListener("abort", onAbort);
  }
}

interface Attempt {
  readonly deadline: number;
  readonly signal: AbortSignal;
  readonly socket: ConnectOptions["socket"];
}

/** Like `connectToHost`, for addresses that are already resolved. */
export function connectToAnyAddress(
  addresses: readonly string[],
  port: number,
  attempt: Attempt,
): Promise<Socket> {
  const prefersV6 = isIPv6(addresses[0] ?? "");
  const preferred = addresses.filter((address) => isIPv6(address) === prefersV6);
  const others = addresses.filter((address) => isIPv6(address) !== prefersV6);
  if (others.length === 0) return connectSequentially(preferred, port, attempt);
  return new Promise((resolve, reject) => {
    const race = new AbortController();
    const stop = (): void => race.abort(attempt.signal.reason);
    attempt.signal.addEventListener("abort", stop, { once: true });
    const racing = { ...attempt, signal: race.signal };
    const won = (socket: Socket): void => {
      if (race.signal.aborted) socket.destroy();
      attempt.signal.removeEventListener("abort", stop);
      race.abort();
      resolve(socket);
    };
    let second: Promise<void> | undefined;
    const tryOthers = (): Promise<void> => {
      second ??= connectSequentially(others, port, racing).then(won);
      return second;
    };
    // Ignore a failure of the fallback address family here. It matters only if the preferred family
    // also fails.
    const timer = new Timer(
      CONNECT_FALLBACK_DELAY_MS,
      () => void tryOthers().catch(() => undefined),
    );
    connectSequentially(preferred, port, racing)
      .then(won, (firstError: unknown) => tryOthers().catch(() => reject(firstError)))
      .finally(() => timer[Symbol.dispose]())
      .catch(reject);
  });
}

async function connectSequentially(
  addresses: readonly string[],
  port: number,
  attempt: Attempt,
): Promise<Socket> {
  let first: unknown;
  for (const [at, address] of addresses.entries()) {
    const leftMs = attempt.deadline - performance.now();
    const shareMs = Math.max(
      leftMs / (addresses.length - at),
      Math.min(leftMs, MIN_PER_ADDRESS_TIMEOUT_MS),
    );
    try {
      return await connectToAddress(address, port, shareMs, attempt);
    } catch (error) {
      first ??= error;
      if (attempt.signal.aborted) break;
    }
  }
  throw first;
}

function connectToAddress(
  host: string,
  port: number,
  ms: number,
  { signal, socket: options }: Omit<ConnectOptions, "timeoutMs">,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ ...options, host, port });
    const settle = (): void => {
      timer[Symbol.dispose]();
      signal?.removeEventListener("abort", stop);
      socket.off("connect", connected).off("error", failed);
    };
    const failed = (error: unknown): void => {
      settle();
      // A destroyed socket can emit a second error. The first was already reported.
      socket.on("error", () => undefined);
      socket.destroy();
      reject(error);
    };
    const connected = (): void => {
      settle();
      resolve(socket);
    };
    const stop = (): void => failed(signal?.reason ?? new Error("given up"));
    const timer = new Timer(ms, () => failed(new ConnectTimeoutError(host, port, ms)));
    socket.once("connect", connected).once("error", failed);
    signal?.addEventListener("abort", stop, { once: true });
    if (signal?.aborted === true) stop();
  });
}
