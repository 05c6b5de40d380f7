import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { formatAddress, type HostPort } from "./address.ts";
import { connectToHost } from "./connect.ts";
import { describeDialError } from "./go-errors.ts";
import { DialError, type DialTimeoutOptions, type TlsDialTarget } from "./target.ts";

/** Connects over TCP. Rejects with `DialError`. */
export async function dial({ host, port }: HostPort, limits: DialTimeoutOptions): Promise<Socket> {
  try {
    return await connectToHost(host === "" ? "localhost" : host, port, limits);
  } catch (error) {
    throw new DialError("dial", describeDialError(error, formatAddress(host, port)), error);
  }
}

/**
 * Connects over TCP and performs a TLS handshake. Loads the TLS module lazily, because most
 * commands talk to a local agent and start faster without it.
 */
export async function dialTls(
  target: TlsDialTarget,
  limits: DialTimeoutOptions,
  connect: (target: HostPort, limits: DialTimeoutOptions) => Promise<Duplex> = dial,
): Promise<TLSSocket> {
  const { upgradeToTls: secure } = await import("./secure.ts");
  return secure(await connect(target, limits), target, limits.signal);
}
