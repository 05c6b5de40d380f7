import type { Connection, ConnectionHandlers, Platform } from "../../lib/platform/index.ts";
import { ConnectError, parseAddress } from "../../lib/platform/index.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { StreamMessage } from "./core/index.ts";
import type { Keyring } from "./keyring.ts";
import { MAX_INBOUND_STREAM_BUFFER_BYTES, MAX_INBOUND_STREAMS } from "./limits.ts";
import type { GossipMetrics } from "./metrics.ts";
import type { GossipRateLimitedLog } from "./rate-limited-log.ts";
import type { GossipSettings } from "./types.ts";
import { encodeStream, StreamReader, StreamRejectedError } from "./wire/envelope.ts";
import { WireError } from "./wire/error.ts";

/** Dependencies of the gossip transport and its streams. */
export interface GossipTransportDeps {
  readonly platform: Platform;
  readonly keyring: Keyring;
  readonly metrics: GossipMetrics;
  readonly log: GossipRateLimitedLog;
  readonly compress: boolean;
  readonly streamTimeoutMs: number;
  readonly findSourceRefusal?: GossipSettings["findSourceRefusal"];
  readonly findOwnerRefusal?: GossipSettings["findOwnerRefusal"];
}

const NO_BYTES = new Uint8Array();
/** The time that a refused peer gets to read the reason. */
const REFUSED_STREAM_TIMEOUT_MS = 1_000;

export interface StreamReply {
  readonly response: StreamMessage | undefined;
  readonly after?: () => void;
}

type Serve = (message: StreamMessage) => StreamReply;

/**
 * Serves inbound TCP streams, each with one request and at most one response. Limits their count,
 * size and duration.
 */
export class StreamServer {
  readonly #deps: GossipTransportDeps;
  readonly #serve: Serve;
  #open = 0;
  #bytes = 0;

  constructor(deps: GossipTransportDeps, serve: Serve) {
    this.#deps = deps;
    this.#serve = serve;
  }

  accept(connection: Connection): ConnectionHandlers {
    const { metrics, platform, keyring, streamTimeoutMs } = this.#deps;
    const sourceRefusal = this.#deps.findSourceRefusal?.(parseAddress(connection.remote).host);
    if (sourceRefusal !== undefined) return this.#refuseSource(connection, sourceRefusal);
    metrics.tcpAccept.add(1);
    this.#open++;
    const reader = new StreamReader(keyring.decryption);
    let bufferedBytes = 0;
    let done = false;
    const deadline = platform.clock.after(streamTimeoutMs, () => {
      if (!done) this.#reportBadStream(connection, `timed out after ${streamTimeoutMs} ms`);
      done = true;
      connection.destroy();
    });
    const release = (): void => {
      this.#bytes -= bufferedBytes;
      bufferedBytes = 0;
    };
    if (this.#open > MAX_INBOUND_STREAMS) this.#rejectOverload(connection);
    const ownerRefusal = this.#deps.findOwnerRefusal?.(connection);
    if (ownerRefusal !== undefined) {
      connection.pause();
      const admit = (refusal: string | undefined): void => {
        if (refusal !== undefined && !done) {
          done = true;
          this.#refuse(connection, refusal);
        }
        connection.resume();
      };
      runInBackground(ownerRefusal.then(admit), () => connection.destroy());
    }
    return {
      onData: (bytes) => {
        if (done) return;
        bufferedBytes += bytes.length;
        this.#bytes += bytes.length;
        if (this.#open > MAX_INBOUND_STREAMS || this.#bytes > MAX_INBOUND_STREAM_BUFFER_BYTES) {
          done = true;
          return this.#rejectOverload(connection);
        }
        done = this.#handleData(connection, reader, bytes);
        if (done) release();
      },
      onClose: () => {
        this.#open--;
        if (!done && bufferedBytes > 0)
          this.#reportBadStream(connection, "it ended in the middle of a message");
        done = true;
        release();
        deadline[Symbol.dispose]();
      },
    };
  }

  /** Tells a stranger why it is refused. Its stream takes none of the members' share. */
  #refuseSource(connection: Connection, refusal: string): ConnectionHandlers {
    const { clock } = this.#deps.platform;
    const deadline = clock.after(REFUSED_STREAM_TIMEOUT_MS, () => connection.destroy());
    this.#refuse(connection, refusal);
    return { onData: () => undefined, onClose: () => deadline[Symbol.dispose]() };
  }

  #refuse(connection: Connection, error: string): void {
    this.#deps.log.warn("source", "Refused a gossip message", { from: connection.remote, error });
    this.#respond(connection, { kind: "error", error });
  }

  #rejectOverload(connection: Connection): void {
    this.#deps.metrics.streamsRefused.add(1);
    this.#deps.log.warn(
      "streams",
      "Rejected a stream because the connection or buffer limit was reached",
      {
        from: connection.remote,
        open: this.#open,
        bytes: this.#bytes,
      },
    );
    connection.destroy();
  }

  #reportBadStream(connection: Connection, error: string): void {
    this.#deps.metrics.badMessages.add(1);
    this.#deps.log.warn("stream", "Failed to decode a stream", { from: connection.remote, error });
  }

  /** Processes received bytes. Returns true once the request is complete or has failed. */
  #handleData(connection: Connection, reader: StreamReader, bytes: Buffer): boolean {
    try {
      const message = reader.push(bytes, false);
      if (message === undefined) return false;
      const { response, after } = this.#serve(message);
      if (response !== undefined) this.#respond(connection, response);
      else connection.end();
      after?.();
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#reportBadStream(connection, error.message);
      if (error instanceof StreamRejectedError)
        this.#respond(connection, { kind: "error", error: error.message });
      else connection.destroy();
    }
    return true;
  }

  #respond(connection: Connection, message: StreamMessage): void {
    const { compress, keyring, metrics } = this.#deps;
    const bytes = encodeStream(message, { compress, sealing: keyring.encryption });
    metrics.tcpSent.add(bytes.length);
    connection.write(bytes);
    connection.end();
  }
}

interface StreamRequestOptions extends GossipTransportDeps {
  readonly timeoutMs: number;
  /** The address that the pool listens on. */
  readonly source: string;
  /** Cancel functions of in-flight requests, called when the pool closes. */
  readonly inFlight: Set<() => void>;
}

/** Opens a stream, sends `message` and waits for the response, all within `timeoutMs`. */
export function sendStreamRequest(
  address: string,
  message: StreamMessage,
  deps: StreamRequestOptions,
): Promise<StreamMessage> {
  const { platform, keyring, compress, metrics, timeoutMs, inFlight } = deps;
  metrics.tcpConnect.add(1);
  return new Promise((resolve, reject) => {
    const reader = new StreamReader(keyring.decryption);
    let open: Connection | undefined;
    let cancelConnect = (): void => undefined;
    let settled = false;
    const settle = (outcome: StreamMessage | KvorumError): void => {
      if (settled) return;
      settled = true;
      deadline[Symbol.dispose]();
      inFlight.delete(abort);
      cancelConnect();
      open?.destroy();
      if (outcome instanceof KvorumError) reject(outcome);
      else resolve(outcome);
    };
    const abort = (): void => settle(new KvorumError("unavailable", "The pool was closed"));
    inFlight.add(abort);
    const deadline = platform.clock.after(timeoutMs, () => {
      const cause = open === undefined ? new ConnectError(address, "timed out") : undefined;
      const message = `No response from ${address} in ${timeoutMs} ms`;
      settle(new KvorumError("timeout", message, { cause }));
    });
    const take = (bytes: Uint8Array, ended: boolean): void => {
      try {
        const response = reader.push(bytes, ended);
        if (response?.kind === "error")
          settle(new KvorumError("unavailable", `${address} refused: ${response.error}`));
        else if (response !== undefined) settle(response);
      } catch (error) {
        if (!(error instanceof WireError)) throw error;
        metrics.badMessages.add(1);
        settle(error);
      }
    };
    const handlers: ConnectionHandlers = {
      onData: (bytes) => {
        if (!settled) take(bytes, false);
      },
      onClose: (error) => {
        if (settled) return;
        if (error === undefined) take(NO_BYTES, true);
        settle(
          new KvorumError(
            "unavailable",
            `${address} closed the stream without a response${error === undefined ? "" : `: ${getErrorMessage(error)}`}`,
            {
              cause: error,
            },
          ),
        );
      },
    };
    platform.network
      .connect(
        address,
        () => handlers,
        timeoutMs,
        (cancel) => {
          cancelConnect = cancel;
        },
        deps.source,
      )
      .then(async (connection) => {
        open = connection;
        const refusal = await deps.findOwnerRefusal?.(connection);
        if (settled) return connection.destroy();
        if (refusal !== undefined) return settle(new KvorumError("unavailable", refusal));
        const bytes = encodeStream(message, { compress, sealing: keyring.encryption });
        metrics.tcpSent.add(bytes.length);
        connection.write(bytes);
      })
      .catch((error: unknown) =>
        settle(
          error instanceof KvorumError
            ? error
            : new KvorumError("unavailable", getErrorMessage(error), { cause: error }),
        ),
      );
  });
}
