import dnsPacket from "dns-packet";
import {
  type Clock,
  type DatagramSocket,
  type Network,
  parseAddress,
  waitAtMost,
} from "../../../lib/platform/index.ts";

const TIMEOUT_MS = 2_000;
const LOOPBACK_OF_WILDCARD: Readonly<Record<string, string>> = {
  "0.0.0.0": "127.0.0.1",
  "::": "::1",
};

export interface DnsProbeOptions {
  readonly clock: Clock;
  readonly network: Network;
  /** The address on which the server listens. */
  readonly address: string;
  readonly domain: string;
}

/** Asks one of the node's own DNS servers for a name that it resolves without the store. */
export class DnsProbe implements AsyncDisposable {
  readonly #options: DnsProbeOptions;
  #socket: DatagramSocket | undefined;
  #settle: (isAnswered: boolean) => void = () => undefined;

  constructor(options: DnsProbeOptions) {
    this.#options = options;
  }

  /** Reports whether the server responds. Rejects with code `unavailable` without a socket. */
  async isAnswered(): Promise<boolean> {
    const { clock, network, address, domain } = this.#options;
    const { host, port } = parseAddress(address);
    this.#socket ??= await network.bindDatagrams(host.includes(":") ? "[::]:0" : "0.0.0.0:0", {
      onMessage: () => this.#settle(true),
      onSendFailed: () => this.#settle(false),
    });
    const answered = new Promise<boolean>((resolve) => (this.#settle = resolve));
    this.#socket.send(buildQuery(`7f000001.addr.${domain}`), {
      host: LOOPBACK_OF_WILDCARD[host] ?? host,
      port,
    });
    return (await waitAtMost(clock, TIMEOUT_MS, answered)) === true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#socket?.[Symbol.asyncDispose]();
  }
}

/** Builds a query for the A records of a name. */
function buildQuery(name: string): Buffer {
  return dnsPacket.encode({ type: "query", id: 1, questions: [{ type: "A", name }] });
}
