import {
  type Clock,
  type Connection,
  type ConnectionHandlers,
  type Listener,
  parseAddress,
  type TickBudget,
} from "../../lib/platform/index.ts";
import { DnsTcpMessageReader, frameDnsMessage } from "./frames.ts";
import { CONNECTION_IDLE_MS, MAX_TCP_CONNECTIONS, MAX_WRITE_BUFFER_BYTES } from "./limits.ts";
import type { DnsClientInfo, DnsResponseMessage } from "./responder.ts";
import type { DnsListenerOptions } from "./udp-listener.ts";

/** Connection state shared by all of an agent's TCP listeners. */
export interface SharedTcpListenerState {
  open: number;
  readonly timeSlicer: TickBudget;
}

interface TcpListenerOptions extends DnsListenerOptions {
  readonly clock: Clock;
  readonly connectionCounts: SharedTcpListenerState;
}

/** Starts a DNS listener on TCP. Supports pipelined queries (RFC 7766). */
export function listenDnsTcp(address: string, options: TcpListenerOptions): Promise<Listener> {
  return options.network.listen(address, (connection) => {
    const { connectionCounts, metrics } = options;
    if (connectionCounts.open >= MAX_TCP_CONNECTIONS) {
      metrics.dropped.add(1);
      connection.destroy();
      return { onData: () => {}, onClose: () => {} };
    }
    connectionCounts.open += 1;
    return new DnsConnection(connection, options);
  });
}

/**
 * Handles one TCP connection. Processes queries sequentially within the shared time slice, and
 * pauses reading while queries are pending or the client is not reading responses. Closes the
 * connection when idle.
 */
class DnsConnection implements ConnectionHandlers {
  readonly #connection: Connection;
  readonly #options: TcpListenerOptions;
  readonly #client: DnsClientInfo;
  readonly #reader = new DnsTcpMessageReader();
  #working = false;
  #closed = false;
  /** Whether the client has half-closed the connection (RFC 7766 §6.2.4). */
  #ended = false;
  #idle: Disposable;
  /** Whether a response was sent since the idle timer was last set. */
  #madeProgress = false;

  constructor(connection: Connection, options: TcpListenerOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#client = { transport: "tcp", ip: parseAddress(connection.remote).host };
    this.#idle = this.#watchIdle();
  }

  onData(bytes: Buffer): void {
    this.#reader.push(bytes);
    this.#processQueries();
  }

  onDrain(): void {
    this.#processQueries();
  }

  onEnd(): void {
    this.#ended = true;
    this.#processQueries();
  }

  onClose(): void {
    this.#closed = true;
    this.#idle[Symbol.dispose]();
    this.#options.connectionCounts.open -= 1;
  }

  /**
   * Processes buffered queries until blocked by a lookup, backpressure or the end of the time
   * slice.
   */
  #processQueries(): void {
    if (this.#working || this.#closed) return;
    const { connectionCounts, responder } = this.#options;
    for (;;) {
      // Reading resumes in `onDrain`.
      if (this.#connection.buffered > MAX_WRITE_BUFFER_BYTES) return this.#connection.pause();
      if (!connectionCounts.timeSlicer.hasTime()) return this.#resumeNextTick();
      const message = this.#reader.next();
      if (message === undefined)
        return this.#ended ? this.#connection.end() : this.#connection.resume();
      const response = responder.respond(message, this.#client);
      if (response instanceof Promise) return this.#waitFor(response);
      this.#send(response);
    }
  }

  #waitFor(response: Promise<DnsResponseMessage>): void {
    this.#working = true;
    this.#connection.pause();
    const done = (late: DnsResponseMessage): void => {
      this.#send(late);
      this.#resumeNextTick();
    };
    response.then(done, () => done(undefined));
  }

  /** Pauses reading and resumes processing in the next event-loop tick. */
  #resumeNextTick(): void {
    this.#working = true;
    this.#connection.pause();
    this.#options.connectionCounts.timeSlicer.defer(() => {
      this.#working = false;
      this.#processQueries();
    });
  }

  #send(response: DnsResponseMessage): void {
    if (response === undefined || this.#closed) return;
    this.#madeProgress = true;
    this.#connection.write(frameDnsMessage(response));
  }

  /**
   * Starts the idle timer. Only responses count as activity, so a client cannot hold the connection
   * open by sending a query slowly.
   */
  #watchIdle(): Disposable {
    return this.#options.clock.after(CONNECTION_IDLE_MS, () => {
      if (!this.#madeProgress && !this.#working) {
        this.#connection.destroy();
        return;
      }
      this.#madeProgress = false;
      this.#idle = this.#watchIdle();
    });
  }
}
