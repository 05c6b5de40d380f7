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
  readonly #path: string;
  readonly #logger: Logger;
  readonly #opening: Promise<void>;
  #socket: UnixDatagramSocket | undefined;
  #isFailing = false;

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
    if (error !== undefined && !this.#isFailing)
      this.#logger.warn("Cannot send metrics: receiver is unreachable", {
        address: this.#path,
        error,
      });
    this.#isFailing = error !== undefined;
    return !this.#isFailing;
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
      this.#logger.warn(`Cannot send metrics: ${getErrorMessage(error)}`, { address: this.#path });
    }
  }
}
