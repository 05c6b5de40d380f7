import { type Network, type Platform, TickBudget } from "../../lib/platform/index.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { Answers, RequestOutcomes } from "../../model/index.ts";
import type { AuthoritativeZone, PerClientNameResolver } from "./client-zone.ts";
import type {
  DnsMemberList,
  DnsRegistrations,
  DnsRpcBackend,
  EmptyLookupExplainer,
} from "./interfaces.ts";
import { TIME_SLICE_MS } from "./limits.ts";
import { LookupResolver } from "./lookup-resolver.ts";
import { createDnsMetrics } from "./metrics.ts";
import { UpstreamDnsForwarder } from "./recursors.ts";
import { DnsResponder } from "./responder.ts";
import type { DnsIdentity, DnsSettings } from "./settings.ts";
import { listenDnsTcp, type SharedTcpListenerState } from "./tcp-listener.ts";
import { listenDnsUdp } from "./udp-listener.ts";

export interface DnsOptions {
  readonly identity: DnsIdentity;
  readonly settings: DnsSettings;
  /** Addresses to listen on for both UDP and TCP, as `ip:port`. */
  readonly listenAddresses: readonly string[];
  readonly backend: DnsRpcBackend;
  /** Returns the ACL token for lookups. Without it, they are anonymous. */
  readonly getToken?: (() => string) | undefined;
  /** Without the agent's store of answers, every lookup is a call. */
  readonly answers?: Answers | undefined;
  readonly members?: DnsMemberList | undefined;
  readonly registrations?: DnsRegistrations | undefined;
  readonly outcomes?: RequestOutcomes | undefined;
  readonly explainEmptyLookup?: EmptyLookupExplainer | undefined;
  readonly platform: Platform;
  /** Network to listen on, if different from the process's own. */
  readonly listenOn?: Network;
  readonly clientNames?: PerClientNameResolver;
  readonly clientZone?: AuthoritativeZone;
}

/** A running DNS server. */
export interface DnsServer extends AsyncDisposable, Pick<DnsResponder, "respond"> {
  /** The bound `ip:port` addresses, with ephemeral ports resolved. */
  readonly addresses: readonly string[];
  /** Applies new settings. */
  configure(settings: DnsSettings): void;
  /** Discards cached responses, which is necessary after the token has changed. */
  clearCache(): void;
}

/**
 * Listens on UDP and TCP at each address. If an address is in use, closes all listeners and rejects
 * with code `unavailable`.
 */
export async function startDnsServer(options: DnsOptions): Promise<DnsServer> {
  const { identity, settings, listenAddresses, backend, answers, platform } = options;
  const logger = platform.log.logger.named("dns");
  const metrics = createDnsMetrics(platform.metrics, identity.nodeName);
  const scope = new Scope();
  const job = scope.use(platform.jobs.add({ name: "DNS forwarding", isPassive: true }));
  const recursors = new UpstreamDnsForwarder(platform, metrics, logger, job);
  const resolver = new LookupResolver({
    identity,
    backend,
    getToken: options.getToken ?? (() => ""),
    answers,
    outcomes: options.outcomes,
    explainEmptyLookup: options.explainEmptyLookup,
    members: options.members,
    registrations: options.registrations,
    recursors,
    metrics,
    logger,
    clock: platform.clock,
  });
  const responder = new DnsResponder({
    identity,
    settings,
    resolver,
    recursors,
    clientNames: options.clientNames,
    clientZone: options.clientZone,
    platform,
    metrics,
    logger,
  });
  const clearCache = (): void => responder.clearCache();
  scope.use(resolver);
  scope.defer(clearCache);
  const { clock } = platform;
  const network = options.listenOn ?? platform.network;
  const connectionCounts: SharedTcpListenerState = {
    open: 0,
    timeSlicer: new TickBudget(clock, TIME_SLICE_MS),
  };
  const addresses: string[] = [];
  try {
    for (const address of listenAddresses) {
      const listener = scope.use(
        await listenDnsTcp(address, { network, responder, metrics, clock, connectionCounts }),
      );
      scope.use(await listenDnsUdp(listener.address, { network, responder, metrics }));
      addresses.push(listener.address);
      logger.info("Started DNS server", { address: listener.address });
    }
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
  return {
    addresses,
    clearCache,
    respond: (query, client) => responder.respond(query, client),
    configure: (fresh) => responder.configure(fresh),
    [Symbol.asyncDispose]: () => scope[Symbol.asyncDispose](),
  };
}
