import type { Connection, Platform } from "../../lib/platform/index.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import * as limits from "./limits.ts";
import type { Link } from "./link.ts";
import type { Dialed } from "./link-host.ts";

interface Waiting {
  readonly opened: (link: Link) => void;
  readonly failed: (error: Error) => void;
}

/** Makes connections, and tells who asked for one when the other end has said who it is. */
export class Dialer {
  readonly #network: Platform["network"];
  readonly #link: (connection: Connection, to: Dialed) => Link;
  /** Connections that the other end has not answered yet. */
  readonly #waiting = new Map<Link, Waiting>();
  /** The same for those that several calls share, by purpose and address. */
  readonly #shared = new Map<string, Promise<Link>>();

  constructor(network: Platform["network"], link: (connection: Connection, to: Dialed) => Link) {
    this.#network = network;
    this.#link = link;
  }

  /** Many calls at once make one connection. Rejects where the server is of another datacenter than the one asked for. */
  shared(to: Dialed): Promise<Link> {
    const key = `${to.purpose} ${to.address}`;
    let link = this.#shared.get(key);
    if (link === undefined) {
      link = this.#dialInto(to).finally(() => this.#shared.delete(key));
      this.#shared.set(key, link);
    }
    return link;
  }

  async dial(to: Dialed): Promise<Link> {
    let opened: Waiting["opened"] = () => undefined;
    let failed: Waiting["failed"] = () => undefined;
    const greeted = new Promise<Link>((resolve, reject) => {
      opened = resolve;
      failed = reject;
    });
    // Rejections before `connect` has resolved are told by the `await` below.
    greeted.catch(() => undefined);
    await this.#network.connect(
      to.address,
      (connection) => {
        const link = this.#link(connection, to);
        this.#waiting.set(link, { opened, failed });
        return link.handlers;
      },
      limits.connectTimeoutMs,
    );
    return greeted;
  }

  /** The other end has said who it is, and was accepted. */
  opened(link: Link): void {
    this.#waiting.get(link)?.opened(link);
    this.#waiting.delete(link);
  }

  closed(link: Link, error: Error | undefined): void {
    const waiting = this.#waiting.get(link);
    this.#waiting.delete(link);
    waiting?.failed(new KvorumError("unavailable", `Cannot reach server at ${link.remote}: ${error === undefined ? "connection closed" : messageOf(error)}`));
  }

  async #dialInto(to: Dialed): Promise<Link> {
    const link = await this.dial(to);
    const { datacenter } = to;
    if (link.hello?.datacenter === datacenter) return link;
    const why = new KvorumError("unavailable", `Server at ${to.address} is of datacenter "${link.hello?.datacenter ?? ""}", not "${datacenter}"`);
    link.fail(why);
    throw why;
  }
}
