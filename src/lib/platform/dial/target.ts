import type { TlsIdentity } from "./tls-identity.ts";

/** Why there is no connection, in Go's words. */
export class DialFault extends Error {
  override readonly name = "DialFault";
  /** Whether it failed on the way there, or when TLS was to be agreed on. */
  readonly phase: "dial" | "handshake";

  constructor(phase: DialFault["phase"], message: string, cause?: unknown) {
    super(message, { cause });
    this.phase = phase;
  }
}

export interface DialTarget {
  readonly host: string;
  readonly port: number;
}

export interface TlsDialTarget extends DialTarget {
  readonly identity: TlsIdentity | undefined;
  readonly skipVerify: boolean;
  /** What is to be spoken, as of ALPN; empty: nothing is said of it. */
  readonly protocols: readonly string[];
}

/** How long it may take, and what gives it up. */
export interface DialLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}
