import {
  type DnsOptions,
  type DnsServer,
  decodeQuestion,
  startDnsServer,
} from "../../../api/dns/index.ts";
import { waitAtMost } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { RoutingTable } from "../../agent/network/proxy/index.ts";
import { createEndpointZone } from "./endpoint-zone.ts";
import { KNOWN_NAME_TIMEOUT_MS, MAX_RELAYED_QUERIES, OTHER_NAME_TIMEOUT_MS } from "./limits.ts";
import type { NameChanges } from "./protocol.ts";

interface RelayingResponderOptions extends Pick<DnsOptions, "identity" | "settings" | "platform"> {
  /** Returns the agent's response, or an empty buffer for none. Rejects if the agent is gone. */
  askAgent(query: Buffer, ip: string): Promise<Buffer>;
}

/** Relays queries to the agent, and answers them from a copy of its names if that fails. */
export class RelayingResponder {
  readonly #options: RelayingResponderOptions;
  readonly #virtualIps = { work: false };
  readonly #table = new RoutingTable(this.#virtualIps);
  readonly #server: Promise<DnsServer>;
  #relayedQueries = 0;

  constructor(scope: Scope, options: RelayingResponderOptions) {
    this.#options = options;
    this.#server = startDnsServer({
      ...options,
      settings: { ...options.settings, isUdpOnly: true },
      listenAddresses: [],
      clientNames: this.#table.names,
      clientZone: createEndpointZone(scope, this.#table.endpointNames),
      backend: { call: () => Promise.reject(new KvorumError("unavailable", "the agent is down")) },
    });
  }

  update({ services = [], removed = [], local }: NameChanges): void {
    this.#table.apply({ whole: false, services, removed });
    if (local === undefined) return;
    this.#virtualIps.work = local.hasVirtualIps;
    this.#table.names.clients = local.clients;
    this.#table.names.networks = local.networks;
    this.#table.endpointNames.hasClients = local.hasEndpointClients;
  }

  async respond(query: Buffer, { ip }: { readonly ip: string }): Promise<Buffer | undefined> {
    const response =
      this.#relayedQueries < MAX_RELAYED_QUERIES ? await this.#relay(query, ip) : undefined;
    if (response === undefined)
      return (await this.#server).respond(query, { transport: "udp", ip });
    return response.length > 0 ? response : undefined;
  }

  /** Returns `undefined` if the agent does not respond in time. */
  #relay(query: Buffer, ip: string): Promise<Buffer | undefined> {
    const { platform, askAgent } = this.#options;
    const timeoutMs = this.#isKnown(query, ip) ? KNOWN_NAME_TIMEOUT_MS : OTHER_NAME_TIMEOUT_MS;
    this.#relayedQueries += 1;
    const response = askAgent(query, ip)
      .catch(() => undefined)
      .finally(() => (this.#relayedQueries -= 1));
    return waitAtMost(platform.clock, timeoutMs, response);
  }

  #isKnown(query: Buffer, ip: string): boolean {
    const decoded = decodeQuestion(query);
    if (decoded.kind !== "question") return false;
    const { name } = decoded.question;
    return (this.#table.names.find(name, ip) ?? this.#table.endpointNames.find(name)) !== undefined;
  }
}
