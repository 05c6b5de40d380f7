import { crashOnBug } from "../../util/assert.ts";
import { getErrorMessage } from "../../util/errors.ts";
import type { Logger } from "../interfaces.ts";
import { openUnixDatagramSocket, type UnixDatagramSocket } from "../net/unix-datagram.ts";
import type { MetricLineSender } from "./sink.ts";
import { packDatagrams } from "./statsd.ts";

/**
 * Sends metrics to a Unix datagram socket. They are dropped while the receiver is absent or slow.
 */
export class UnixSocketMetricSender implements MetricLineSender {
  failure: string | undefined;
  readonly #path: string;
  readonly #logger: Logger;
  readonly #opening: Promise<void>;
  #socket: UnixDatagramSocket | undefined;

  constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
    this.#opening = this.#open();
  }

  get ready(): boolean {
    return this.#socket !== undefined;
  }

  send(lines: readonly string[]): boolean {
    if (this.#socket === undefined) return false;
    let error: string | undefined;
    for (const datagram of packDatagrams(lines)) error ??= this.#socket.send(datagram);
    if (error !== undefined && this.failure === undefined)
      this.#logger.warn("Cannot send metrics: receiver is unreachable", {
        address: this.#path,
        error,
      });
    this.failure = error;
    return error === undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#opening;
    this.#socket?.[Symbol.dispose]();
    this.#socket = undefined;
  }

  async #open(): Promise<void> {
    try {
      this.#socket = await openUnixDatagramSocket(this.#path);
    } catch (error) {
      crashOnBug(error);
      this.failure = getErrorMessage(error);
      this.#logger.warn(`Cannot send metrics: ${this.failure}`, { address: this.#path });
    }
  }
}
