import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv6, type Socket } from "node:net";
import { KvorumError } from "../util/errors.ts";
import { dial, dialTls, type TlsIdentity } from "./dial/index.ts";
import { parseGoAddress } from "./net/go-address.ts";
import { realClock } from "./time/clock.ts";
import { Deadline } from "./time/deadline.ts";

/** A health probe. Each probe rejects with the reason if the target is unhealthy. */
export interface ProbeRequest {
  /** `host:port`. */
  readonly target: string;
  readonly identity: TlsIdentity | undefined;
  readonly skipVerify: boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Completes a TLS handshake and closes the connection. */
export async function probeTls(request: ProbeRequest): Promise<void> {
  using deadline = new Deadline(realClock, request.timeoutMs, request.signal);
  (await connect({ ...request, signal: deadline.signal }, [])).destroy();
}

/** Sends an HTTP/2 PING frame and waits for its acknowledgment. */
export async function probeHttp2(request: ProbeRequest, useTls: boolean): Promise<void> {
  const http2 = await import("node:http2");
  using deadline = new Deadline(realClock, request.timeoutMs, request.signal);
  const { signal } = deadline;
  const socket = await connect({ ...request, signal }, useTls ? ["h2"] : undefined);
  const session = http2.connect(useTls ? "https://host" : "http://host", {
    createConnection: () => socket,
  });
  try {
    await new Promise<void>((resolve, reject) => {
      const fail = (reason: string): void =>
        reject(new KvorumError("unavailable", `HTTP2 ping failed: ${reason}`));
      signal.addEventListener("abort", () => fail("timeout"), { once: true });
      session.on("error", (error: Error) => fail(error.message));
      session.once("close", () => fail("connection closed"));
      session.once("remoteSettings", () => {
        if (!session.destroyed) session.ping((error) => (error ? fail(error.message) : resolve()));
      });
    });
  } finally {
    session.destroy();
    socket.destroy();
  }
}

/** Sends a datagram. Resolves on a reply or a timeout, and rejects if the port is unreachable. */
export async function probeUdp({ target, timeoutMs, signal }: ProbeRequest): Promise<void> {
  const { host, port } = parseTarget(target);
  using deadline = new Deadline(realClock, timeoutMs, signal);
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  try {
    socket.connect(port, host || "localhost");
    await once(socket, "connect", { signal: deadline.signal });
    socket.send("ping");
    await once(socket, "message", { signal: deadline.signal }).catch((error: unknown) => {
      if (!deadline.signal.aborted) throw error;
    });
  } finally {
    socket.on("error", () => undefined).close();
  }
}

/** Connects over TLS with these ALPN protocols, or over plain TCP if they are `undefined`. */
function connect(request: ProbeRequest, protocols: readonly string[] | undefined): Promise<Socket> {
  const address = parseTarget(request.target);
  const { identity, skipVerify } = request;
  return protocols === undefined
    ? dial(address, request)
    : dialTls({ ...address, identity, skipVerify, protocols }, request);
}

function parseTarget(target: string): { readonly host: string; readonly port: number } {
  const address = parseGoAddress(target);
  if (typeof address === "string") throw new KvorumError("unavailable", address);
  return address;
}
