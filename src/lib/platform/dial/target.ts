import type { HostPort } from "./address.ts";
import type { TlsIdentity } from "./tls-identity.ts";

/** A failed connection attempt. The message matches Go's. */
export class DialError extends Error {
  override readonly name = "DialError";
  /** Whether the TCP connection or the TLS handshake failed. */
  readonly phase: "dial" | "handshake";

  constructor(phase: DialError["phase"], message: string, cause?: unknown) {
    super(message, { cause });
    this.phase = phase;
  }
}

export interface TlsDialTarget extends HostPort {
  readonly identity: TlsIdentity | undefined;
  readonly skipVerify: boolean;
  /** ALPN protocols to offer. An empty list disables ALPN. */
  readonly protocols: readonly string[];
}

/** Timeout and cancellation for a connection attempt. */
export interface DialTimeoutOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}
