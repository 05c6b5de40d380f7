import type { Network, Platform } from "../../lib/platform/index.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { ClientNames } from "./client-names.ts";
import { Finder } from "./finder.ts";
import { dnsMeters } from "./meters.ts";
import type { Asked, Cached, LocalReads } from "./ports.ts";
import { Recursors } from "./recursors.ts";
import { Responder } from "./responder.ts";
import type { DnsPlace, DnsSettings } from "./settings.ts";
import { type ConnectionCounts, openTcpDoor } from "./tcp-listener.ts";
import { Turns } from "./turns.ts";
import { openUdpDoor } from "./udp-listener.ts";

export interface DnsOptions {
  readonly place: DnsPlace;
  readonly settings: DnsSettings;
  /** `ip:port` each, for UDP and TCP. */
  readonly listenAddresses: readonly string[];
  /** State of this process; `undefined`: it has none. */
  readonly local: LocalReads | undefined;
  readonly backend: Asked;
  readonly cache: Cached | undefined;
  readonly platform: Platform;
  /** Where the addresses are, if that is another network than this process's. */
  readonly listenOn?: Network;
  readonly clientNames?: ClientNames;
}

/** DNS, running. */
export interface DnsServer extends AsyncDisposable {
  /** `ip:port` as bound, the port never 0. */
  readonly addresses: readonly string[];
  /** From now on these settings hold. */
  configure(settings: DnsSettings): void;
  /** Discards cached responses and lookups, for example after the default token has changed. */
  clearCache(): void;
}

/** Opens UDP and TCP at each address. Rejects with `unavailable` when one is taken, and leaves nothing open then. */
export async function startDns(options: DnsOptions): Promise<DnsServer> {
  const { place, settings, listenAddresses, local, backend, cache, platform } = options;
  const logger = platform.log.logger.named("dns");
  const meters = dnsMeters(platform.metrics, place.nodeName);
  const recursors = new Recursors(platform, meters, logger);
  const finder = new Finder({ place, local, backend, cache, recursors, meters, logger, clock: platform.clock });
  const responder = new Responder({ place, settings, finder, recursors, clientNames: options.clientNames, platform, meters, logger });
  const scope = new Scope();
  const clearCache = (): void => {
    responder.clearCache();
    finder.clearCache();
  };
  scope.defer(clearCache);
  const { clock } = platform;
  const network = options.listenOn ?? platform.network;
  const connectionCounts: ConnectionCounts = { open: 0, turns: new Turns(clock) };
  const addresses: string[] = [];
  try {
    for (const address of listenAddresses) {
      const listener = scope.use(await openTcpDoor(address, { network, responder, meters, clock, connectionCounts }));
      scope.use(await openUdpDoor(listener.address, { network, responder, meters }));
      addresses.push(listener.address);
      logger.info("Started DNS server", { address: listener.address });
    }
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
  return { addresses, clearCache, configure: (fresh) => responder.configure(fresh), [Symbol.asyncDispose]: () => scope[Symbol.asyncDispose]() };
}
