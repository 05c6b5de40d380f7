import type { Connection, Platform } from "../../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { RpcConnection } from "./connection.ts";
import type { DialTarget } from "./hello.ts";
import * as limits from "./limits.ts";
import type { RpcOptions } from "./options.ts";

interface PendingDial {
  readonly opened: (link: RpcConnection) => void;
  readonly failed: (error: Error) => void;
}

/** Opens outgoing connections and resolves each dial once its handshake completes. */
export class Dialer {
  /** Returns the size of a client's gossip pool. */
  countMembers: () => number = () => 0;
  readonly #platform: Pick<Platform, "clock" | "random" | "network">;
  readonly #pools: RpcOptions["pools"];
  readonly #link: (connection: Connection, to: DialTarget) => RpcConnection;
  /** Connections whose handshake is still pending. */
  readonly #waiting = new Map<RpcConnection, PendingDial>();
  /** Pending dials that several calls share, keyed by purpose and address. */
  readonly #shared = new Map<string, Promise<RpcConnection>>();
  /** The failed dials that are not to be repeated yet, with the same keys. */
  readonly #failed = new Map<string, { readonly error: unknown; readonly retryAt: number }>();

  constructor(
    { platform, pools }: RpcOptions,
    link: (connection: Connection, to: DialTarget) => RpcConnection,
  ) {
    this.#platform = platform;
    this.#pools = pools;
    this.#link = link;
  }

  /**
   * Dials a server, sharing one connection between concurrent callers. Rejects if the server is in
   * a different datacenter than requested. During the backoff after a failure, rejects at once with
   * the same error.
   */
  shared(to: DialTarget): Promise<RpcConnection> {
    const key = `${to.purpose} ${to.address}`;
    const failure = this.#failed.get(key);
    if (failure !== undefined && this.#platform.clock.now() < failure.retryAt)
      return Promise.reject(failure.error);
    let link = this.#shared.get(key);
    if (link === undefined) {
      link = this.#dialDatacenter(to).finally(() => this.#shared.delete(key));
      link.catch((error: unknown) => this.#backOff(key, error));
      this.#shared.set(key, link);
    }
    return link;
  }

  async dial(to: DialTarget): Promise<RpcConnection> {
    let opened: PendingDial["opened"] = () => undefined;
    let failed: PendingDial["failed"] = () => undefined;
    const handshake = new Promise<RpcConnection>((resolve, reject) => {
      opened = resolve;
      failed = reject;
    });
    // Prevent an unhandled rejection if the handshake fails before `connect` resolves. The caller
    // still receives the error.
    handshake.catch(() => undefined);
    await this.#platform.network.connect(
      to.address,
      (connection) => {
        const link = this.#link(connection, to);
        this.#waiting.set(link, { opened, failed });
        return link.handlers;
      },
      limits.RPC_CONNECT_TIMEOUT_MS,
      undefined,
      this.#pools?.[to.purpose === "datacenter" ? "wan" : "lan"]?.bind,
    );
    return handshake;
  }

  /** Handles a successful handshake. */
  opened(link: RpcConnection): void {
    this.#waiting.get(link)?.opened(link);
    this.#waiting.delete(link);
  }

  closed(link: RpcConnection, error: Error | undefined): void {
    const waiting = this.#waiting.get(link);
    this.#waiting.delete(link);
    waiting?.failed(
      new KvorumError(
        "unavailable",
        `Cannot reach server at ${link.remote}: ${error === undefined ? "connection closed" : getErrorMessage(error)}`,
        { cause: error },
      ),
    );
  }

  #backOff(key: string, error: unknown): void {
    const { clock, random } = this.#platform;
    const spreadMs = this.countMembers() * limits.REDIAL_SPREAD_PER_MEMBER_MS;
    if (spreadMs < limits.MIN_REDIAL_SPREAD_MS) return;
    const now = clock.now();
    for (const [other, { retryAt }] of this.#failed) if (retryAt <= now) this.#failed.delete(other);
    this.#failed.set(key, { error, retryAt: now + random.int(spreadMs) });
  }

  async #dialDatacenter(to: DialTarget): Promise<RpcConnection> {
    const link = await this.dial(to);
    const { datacenter } = to;
    if (link.hello?.datacenter === datacenter) return link;
    const error = new KvorumError(
      "unavailable",
      `Server at ${to.address} is in datacenter "${link.hello?.datacenter ?? ""}", not "${datacenter}"`,
    );
    link.fail(error);
    throw error;
  }
}
