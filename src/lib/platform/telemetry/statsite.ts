import { getErrorMessage } from "../../util/errors.ts";
import type { Connection } from "../interfaces.ts";
import { TELEMETRY_RETRY_MS } from "../limits.ts";
import type { MetricLineSender, MetricSenderDeps } from "./sink.ts";

/** Maximum bytes buffered for a sink that is not reading. */
const TELEMETRY_BACKLOG_BYTES = 1024 * 1024;
const TELEMETRY_CONNECT_TIMEOUT_MS = 2_000;

/**
 * Sends lines over TCP to `telemetry.statsite_address` and reconnects on failure. Drops lines while
 * disconnected or while the receiver is not reading.
 */
export class StatsiteSender implements MetricLineSender {
  failure: string | undefined;
  readonly #address: string;
  readonly #deps: MetricSenderDeps;
  #connection: Connection | undefined;
  #closed = false;
  #retry: Disposable | undefined;

  constructor(address: string, deps: MetricSenderDeps) {
    this.#address = address;
    this.#deps = deps;
    void this.#connect();
  }

  get ready(): boolean {
    return this.#connection !== undefined;
  }

  send(lines: readonly string[]): boolean {
    const connection = this.#connection;
    if (connection === undefined) return false;
    const isFull = connection.buffered > TELEMETRY_BACKLOG_BYTES;
    this.failure = isFull ? "the receiver is not reading" : undefined;
    if (isFull) return false;
    connection.write(Buffer.from(lines.map((line) => `${line}\n`).join("")));
    return true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#retry?.[Symbol.dispose]();
    this.#connection?.end();
  }

  async #connect(): Promise<void> {
    const { network } = this.#deps;
    try {
      const connection = await network.connect(
        this.#address,
        () => ({ onData: () => undefined, onClose: (error) => this.#onDisconnect(error) }),
        TELEMETRY_CONNECT_TIMEOUT_MS,
      );
      this.failure = undefined;
      if (this.#closed) connection.end();
      else this.#connection = connection;
    } catch (error) {
      this.#onDisconnect(error);
    }
  }

  #onDisconnect(error: unknown): void {
    const { clock, logger } = this.#deps;
    this.#connection = undefined;
    if (this.#closed) return;
    // Warn once per outage.
    const level = this.failure === undefined ? "warn" : "debug";
    this.failure = error === undefined ? "connection closed" : getErrorMessage(error);
    logger[level](
      "Cannot send metrics: receiver is unreachable",
      { address: this.#address, error: this.failure },
      { isEvidence: true },
    );
    this.#retry?.[Symbol.dispose]();
    this.#retry = clock.after(TELEMETRY_RETRY_MS, () => void this.#connect());
  }
}
