import type { Clock, Logger, TlsPeer } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { Backend } from "../../model/index.ts";
import type { Deadlines } from "./deadlines.ts";
import type { Hello, Purpose } from "./hello.ts";
import type { RpcMeters } from "./meters.ts";
import type { RpcSecurity } from "./security.ts";

/** What an end that makes a connection knows of it. */
export interface Dialed {
  readonly address: string;
  readonly purpose: Purpose;
  readonly datacenter: string;
}

/** What a link needs from whoever holds it. */
export interface LinkHost<L> {
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly logger: Logger;
  readonly meters: RpcMeters;
  /** How long the other end may take to say who it is. */
  readonly helloTimeoutMs: number;
  self(purpose: Purpose): Hello;
  /** Whoever answers calls that come on such a connection; `undefined` while this server starts. */
  handler(link: L): Backend | undefined;
  /** A text when whoever is at the other end has no business here. */
  refuse(hello: Hello, link: L): string | undefined;
  sign(request: unknown, caller: TlsPeer | undefined): Promise<unknown>;
  opened(link: L, hello: Hello): void;
  /** Once, last of all. */
  closed(link: L, error: Error | undefined): void;
  /** How others are spoken to now. */
  readonly security: RpcSecurity;
  /** No agreement on TLS: the connection is being closed. */
  insecure(remote: string, why: string): void;
  /** Somebody sent what cannot be read, or wants nothing of this agent; the connection is being closed. */
  unreadable(remote: string, why: string): void;
  raft(from: NodeId, message: unknown): void;
  book(entries: unknown): void;
}
