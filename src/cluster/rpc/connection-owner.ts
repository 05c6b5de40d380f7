import type { Clock, Logger, TlsPeer } from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RpcBackend } from "../../model/index.ts";
import type { DeadlineScheduler } from "./deadlines.ts";
import type { HeartbeatSender } from "./heartbeats.ts";
import type { ConnectionPurpose, HelloMessage } from "./hello.ts";
import type { RpcMetrics } from "./metrics.ts";
import type { RpcAdmission, RpcTlsConfig } from "./security.ts";

/** The services that a link needs from its owner. */
export interface RpcConnectionOwner<L> {
  readonly clock: Clock;
  readonly deadlines: DeadlineScheduler;
  readonly heartbeats: HeartbeatSender;
  readonly logger: Logger;
  readonly metrics: RpcMetrics;
  /** The handshake timeout. */
  readonly helloTimeoutMs: number;
  self(purpose: ConnectionPurpose): HelloMessage;
  /**
   * Returns the backend that handles this link's calls, or `undefined` while the server is
   * starting.
   */
  handler(link: L): RpcBackend | undefined;
  isDraining(): boolean;
  /** Returns the reason to reject the peer, or `undefined` to accept it. */
  refuse(hello: HelloMessage, link: L): string | undefined;
  sign(request: unknown, caller: TlsPeer | undefined): Promise<unknown>;
  opened(link: L, hello: HelloMessage): void;
  /** Called exactly once, as the last callback. */
  closed(link: L, error: Error | undefined): void;
  /** The current TLS settings. */
  readonly security: RpcTlsConfig;
  readonly admission: RpcAdmission | undefined;
  /**
   * Calls `start`, now or later, when it is the turn of an incoming TLS handshake. The link
   * disposes of the result when the handshake has ended.
   */
  paceHandshake(remote: string, start: () => void): Disposable | undefined;
  /** Called when TLS negotiation fails. The connection is being closed. */
  insecure(remote: string, reason: string): void;
  /**
   * Called when the peer sends malformed data or rejects this agent. The connection is being
   * closed.
   */
  unreadable(remote: string, reason: string): void;
  raft(from: NodeId, message: unknown): void;
  onAddressBook(entries: unknown): void;
}
