import { connect, isIPv6, type Socket, type SocketConstructorOpts, type TcpSocketConnectOpts } from "node:net";
import { CONNECT_FALLBACK_MS, CONNECT_SHARE_MIN_MS } from "./limits.ts";
import { systemNames } from "./names/look-up.ts";
import { Timer } from "./timer.ts";

export interface ConnectOptions {
  /** For the whole: looking the name up, and every address. */
  readonly timeoutMs: number;
  /** Gives it up, as long as there is no connection. */
  readonly signal?: AbortSignal | undefined;
  readonly socket?: SocketConstructorOpts & Omit<Partial<TcpSocketConnectOpts>, "host" | "port">;
}

/** No connection in the time given. */
class ConnectTimeout extends Error {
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
 * Connects by TCP to whichever address of a name takes it, in Go's manner: one after the other, each with its share of the time, and a moment later the other
 * family besides (RFC 8305). Node itself gives each address a quarter of a second. Rejects with what the first one said.
 */
export async function connectTo(host: string, port: number, { timeoutMs, signal, socket }: ConnectOptions): Promise<Socket> {
  const deadline = performance.now() + timeoutMs;
  const end = new AbortController();
  const giveUp = (): void => end.abort(signal?.reason);
  const timer = new Timer(timeoutMs, () => end.abort(new ConnectTimeout(host, port, timeoutMs)));
  signal?.addEventListener("abort", giveUp, { once: true });
  if (signal?.aborted === true) giveUp();
  try {
    return await connectToAny(await systemNames.lookUp(host, end.signal), port, { deadline, signal: end.signal, socket });
  } catch (error) {
    throw signal?.aborted === true ? signal.reason : error;
  } finally {
    timer[Symbol.dispose]();
    signal?.removeEventListener("abort", giveUp);
  }
}

interface Attempt {
  readonly deadline: number;
  readonly signal: AbortSignal;
  readonly socket: ConnectOptions["socket"];
}

/** The same for addresses. */
export function connectToAny(addresses: readonly string[], port: number, attempt: Attempt): Promise<Socket> {
  const isSix = isIPv6(addresses[0] ?? "");
  const preferred = addresses.filter((address) => isIPv6(address) === isSix);
  const others = addresses.filter((address) => isIPv6(address) !== isSix);
  if (others.length === 0) return inTurn(preferred, port, attempt);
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
      second ??= inTurn(others, port, racing).then(won);
      return second;
    };
    const timer = new Timer(CONNECT_FALLBACK_MS, () => void tryOthers().catch(() => undefined)); // its failure counts when the first has failed too
    inTurn(preferred, port, racing)
      .then(won, (fault: unknown) => tryOthers().catch(() => reject(fault)))
      .finally(() => timer[Symbol.dispose]())
      .catch(reject);
  });
}

async function inTurn(addresses: readonly string[], port: number, attempt: Attempt): Promise<Socket> {
  let first: unknown;
  for (const [at, address] of addresses.entries()) {
    const leftMs = attempt.deadline - performance.now();
    const shareMs = Math.max(leftMs / (addresses.length - at), Math.min(leftMs, CONNECT_SHARE_MIN_MS));
    try {
      return await toOne(address, port, shareMs, attempt);
    } catch (error) {
      first ??= error;
      if (attempt.signal.aborted) break;
    }
  }
  throw first;
}

function toOne(host: string, port: number, ms: number, { signal, socket: options }: Attempt): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ ...options, host, port });
    const settle = (): void => {
      timer[Symbol.dispose]();
      signal.removeEventListener("abort", stop);
      socket.off("connect", connected).off("error", failed);
    };
    const failed = (error: unknown): void => {
      settle();
      socket.on("error", () => undefined); // one that was given up may fail once more; that was reported already
      socket.destroy();
      reject(error);
    };
    const connected = (): void => {
      settle();
      resolve(socket);
    };
    const stop = (): void => failed(signal.reason ?? new Error("given up"));
    const timer = new Timer(ms, () => failed(new ConnectTimeout(host, port, ms)));
    socket.once("connect", connected).once("error", failed);
    signal.addEventListener("abort", stop, { once: true });
    if (signal.aborted) stop();
  });
}
