import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { formatAddress } from "./address.ts";
import { connectTo } from "./connect.ts";
import { dialFault } from "./go-faults.ts";
import { DialFault, type DialLimits, type DialTarget, type TlsDialTarget } from "./target.ts";

/** Connects by TCP. Rejects with `DialFault`. */
export async function dial({ host, port }: DialTarget, limits: DialLimits): Promise<Socket> {
  try {
    return await connectTo(host === "" ? "localhost" : host, port, limits);
  } catch (error) {
    throw new DialFault("dial", dialFault(error, formatAddress(host, port)), error);
  }
}

/** The same, and agrees on TLS. Node's TLS is read for the first such connection: most commands ask an agent on the same machine and start sooner without. */
export async function dialSecure(target: TlsDialTarget, limits: DialLimits): Promise<TLSSocket> {
  const { secure } = await import("./secure.ts");
  return secure(await dial(target, limits), target, limits.signal);
}
