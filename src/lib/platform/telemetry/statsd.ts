import { getErrorMessage } from "../../util/errors.ts";
import { formatAddress, parseAddress } from "../dial/index.ts";
import type { DatagramPeer, DatagramSocket } from "../interfaces.ts";
import { TELEMETRY_DATAGRAM_BYTES, TELEMETRY_RETRY_MS } from "../limits.ts";
import type { MetricLineSender, MetricSenderDeps } from "./sink.ts";

/**
 * Sends batched lines over UDP without delivery guarantees, for `telemetry.statsd_address` and
 * `telemetry.dogstatsd_addr`.
 */
export class StatsdSender implements MetricLineSender {
  failure: string | undefined;
  readonly #address: string;
  readonly #deps: MetricSenderDeps;
  #open: { readonly socket: DatagramSocket; readonly to: DatagramPeer } | undefined;
  #closed = false;
  #retry: Disposable | undefined;

  constructor(address: string, deps: MetricSenderDeps) {
    this.#address = address;
    this.#deps = deps;
    void this.#openSocket();
  }

  get ready(): boolean {
    return this.#open !== undefined;
  }

  send(lines: readonly string[]): boolean {
    if (this.#open === undefined) return false;
    const { socket, to } = this.#open;
    this.failure = undefined;
    for (const datagram of packDatagrams(lines)) socket.send(datagram, to);
    return true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#retry?.[Symbol.dispose]();
    await this.#open?.socket[Symbol.asyncDispose]();
  }

  /**
   * Resolves the receiver's address and opens the socket, retrying on failure. The address is not
   * resolved again after that.
   */
  async #openSocket(): Promise<void> {
    const { network, clock, logger } = this.#deps;
    try {
      const { host, port } = parseAddress(this.#address);
      const [ip] = await network.resolve(host === "" ? "127.0.0.1" : host);
      if (ip === undefined) throw new Error("no address");
      const socket = await network.bindDatagrams(
        formatAddress(ip.includes(":") ? "::" : "0.0.0.0", 0),
        {
          onMessage: () => undefined,
          onSendFailed: (_to, error) => {
            this.failure = getErrorMessage(error);
          },
        },
      );
      this.failure = undefined;
      if (this.#closed) await socket[Symbol.asyncDispose]();
      else this.#open = { socket, to: { host: ip, port } };
    } catch (error) {
      // Warn only once, because the outage may be long.
      logger[this.failure === undefined ? "warn" : "debug"](
        "Cannot send metrics: receiver is unreachable",
        {
          address: this.#address,
          error,
        },
        { isEvidence: true },
      );
      this.failure = getErrorMessage(error);
      if (!this.#closed)
        this.#retry = clock.after(TELEMETRY_RETRY_MS, () => void this.#openSocket());
    }
  }
}

/** Packs lines into as few datagrams as possible. Skips lines that do not fit in a datagram. */
export function packDatagrams(lines: readonly string[]): readonly Buffer[] {
  const datagrams: Buffer[] = [];
  let text = "";
  let bytes = 0;
  for (const line of lines) {
    const size = Buffer.byteLength(line) + 1;
    if (size > TELEMETRY_DATAGRAM_BYTES) continue;
    if (bytes + size > TELEMETRY_DATAGRAM_BYTES) {
      datagrams.push(Buffer.from(text));
      text = "";
      bytes = 0;
    }
    text += `${line}\n`;
    bytes += size;
  }
  if (bytes > 0) datagrams.push(Buffer.from(text));
  return datagrams;
}
