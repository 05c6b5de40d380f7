import {
  AnswerStore,
  followLists,
  reportOwnChanges,
  serveKeptAnswers,
} from "../../../src/agent/answers/index.ts";
import { CoordinateReporter, LocalAgent } from "../../../src/agent/discovery/index.ts";
import { type RpcTlsConfig, RpcTransport } from "../../../src/cluster/rpc/index.ts";
import { withDefaultToken } from "../../../src/daemon/roles/access/default-token.ts";
import { RemoteBackend } from "../../../src/daemon/roles/remote-backend.ts";
import { type KnownServer, ServerList } from "../../../src/daemon/roles/server-list.ts";
import { JobSupervisor, type Platform } from "../../../src/lib/platform/index.ts";
import { crashOnBug } from "../../../src/lib/util/assert.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { asNodeId, type NodeId } from "../../../src/lib/util/ids.ts";
import { COORDINATE_DIMENSIONS } from "../../../src/lib/util/net/network-coordinate.ts";
import { collectPages, prependPages } from "../../../src/lib/util/page-stream.ts";
import {
  DEFAULT_READ_OPTIONS,
  type InstanceWithChecks,
  type RpcBackend,
} from "../../../src/model/index.ts";
import { ReadFloor, type ReadFloors, repeatWrites } from "../../../src/server/index.ts";
import { sleep } from "../../../test/support/until.ts";
import {
  getAgentName,
  getAgentToken,
  getSmallServiceName,
  SERVICES_PER_AGENT,
  WATCHED_SERVICE,
} from "./names.ts";

export interface FleetAgentOptions {
  readonly number: number;
  readonly fleetSize: number;
  /** The address from which the agent connects. */
  readonly host: string;
  readonly servers: readonly KnownServer[];
  readonly security: RpcTlsConfig;
  readonly platform: Platform;
  readonly lookupIntervalMs: number;
  readonly onLookup: (isAnswered: boolean) => void;
}

interface Listing {
  readonly index: number;
  readonly pages: readonly (readonly InstanceWithChecks[])[];
}

const DATACENTER = "dc1";
/** The defaults of a client agent. */
const HOLD_MS = 7_000;
const WAIT_MS = 300_000;
const REBALANCE_INTERVAL_MS = 120_000;
const REBALANCE_JITTER_MS = 60_000;
const COORDINATE_SCHEDULE = { intervalMinMs: 15_000, ratePerSecond: 64 };
const LOCAL_SETTINGS = {
  checkUpdateIntervalMs: 0,
  checkOutputMaxBytes: 0,
  discardCheckOutput: false,
  deregisterMinMs: 0,
  reapIntervalMs: 0,
  fullSyncIntervalMs: 0,
  remotePrograms: false,
  localPrograms: false,
  sidecarPorts: { min: 0, max: 0 },
};

/** The watching application repeats a failed query after this long. */
const WATCH_RETRY_MS = 1_000;
const LOOKED_UP_SERVICES = 3;

/**
 * A client agent without gossip and without listeners. It has the real transport, failover, store
 * of answers and anti-entropy, and calls them as the HTTP API does for one application.
 */
export class FleetAgent {
  /** The watched service, as the application last received it. */
  listing: Listing = { index: 0, pages: [] };
  /** When the listing last changed, in milliseconds since 1970. */
  changedAt = 0;
  readonly #options: FleetAgentOptions;
  readonly #http: RpcBackend;
  readonly #local: LocalAgent;

  private constructor(options: FleetAgentOptions, http: RpcBackend, local: LocalAgent) {
    this.#options = options;
    this.#http = http;
    this.#local = local;
    void this.#watch();
    void this.#lookUp();
  }

  static async start(options: FleetAgentOptions): Promise<FleetAgent> {
    const { number, platform } = options;
    const id = asNodeId(`10000000-0000-4000-8000-${String(number).padStart(12, "0")}`);
    const readFloors = new Map();
    const remote = await connect(options, id, readFloors);
    const floors = new ReadFloor(DATACENTER, readFloors);
    const answers = new AnswerStore({
      clock: platform.clock,
      isServer: false,
      isOutage: () => remote.isOutage,
      servers: {
        backend: remote,
        floor: {
          get: () => floors.getPosition("catalog"),
          raise: (fetchPosition) => floors.raise("catalog", fetchPosition),
        },
      },
    });
    const common = reportOwnChanges(followLists(repeatWrites(remote, platform), answers), answers);
    const token = getAgentToken(number);
    const local = await startLocalAgent(
      options,
      id,
      withDefaultToken(common, () => token),
    );
    const http = withDefaultToken(serveKeptAnswers(common, answers), () => token);
    return new FleetAgent(options, http, local);
  }

  get isSynced(): boolean {
    return this.#local.syncState === "partial";
  }

  /** Schedules the full sync with which an agent responds to gossip about a new leader. */
  announceLeader(): void {
    this.#local.serverUp();
  }

  async #watch(): Promise<void> {
    for (;;) {
      const listing = await this.#read(WATCHED_SERVICE, this.listing.index).catch(crashOnBug);
      if (listing === undefined) await sleep(WATCH_RETRY_MS);
      else {
        if (listing.index !== this.listing.index) this.changedAt = Date.now();
        this.listing = listing;
      }
    }
  }

  async #lookUp(): Promise<void> {
    const { number, lookupIntervalMs, onLookup, platform } = this.#options;
    await sleep(platform.random.int(lookupIntervalMs));
    for (let count = 0; ; count++) {
      const service = getSmallServiceName(number, count % LOOKED_UP_SERVICES);
      onLookup((await this.#read(service, 0).catch(crashOnBug)) !== undefined);
      await sleep(lookupIntervalMs);
    }
  }

  async #read(service: string, minIndex: number): Promise<Listing> {
    const { value, meta, more } = await this.#http.call("Health.ServiceNodes", {
      service,
      connect: false,
      tags: [],
      nodeMeta: {},
      near: "",
      options: { ...DEFAULT_READ_OPTIONS, consistency: "stale", minIndex, acceptsPages: true },
    });
    return { index: meta.index, pages: await collectPages(prependPages([value], more)) };
  }
}

async function connect(
  { number, fleetSize, host, servers, security, platform }: FleetAgentOptions,
  id: NodeId,
  readFloors: ReadFloors,
): Promise<RemoteBackend> {
  const rpc = await RpcTransport.start({
    platform,
    id,
    name: getAgentName(number),
    datacenter: DATACENTER,
    bind: "",
    advertise: "",
    pools: { lan: { bind: `${host}:8301` }, wan: undefined },
    security,
  });
  rpc.spreadRedials(() => fleetSize);
  const list = new ServerList(platform);
  list.update(servers);
  const remote = new RemoteBackend({
    rpc,
    servers: list,
    platform,
    datacenter: DATACENTER,
    holdMs: HOLD_MS,
    defaultWaitMs: WAIT_MS,
    readFloors,
    noServersError: () => new KvorumError("internal", "No known servers"),
  });
  const rebalanceMs = REBALANCE_INTERVAL_MS + platform.random.int(REBALANCE_JITTER_MS);
  const rebalance = (): void => {
    remote.rebalance();
    setTimeout(rebalance, rebalanceMs);
  };
  // The agents of a real fleet have not all started in the same minute.
  setTimeout(rebalance, platform.random.int(rebalanceMs));
  return remote;
}

/** Starts to sync the agent's node, services and network coordinate. */
async function startLocalAgent(
  options: FleetAgentOptions,
  id: NodeId,
  backend: RpcBackend,
): Promise<LocalAgent> {
  const { number, fleetSize, host } = options;
  const platform = { ...options.platform, jobs: new JobSupervisor(options.platform.clock) };
  const nodeName = getAgentName(number);
  const common = { backend, platform, logger: platform.log.logger, members: () => fleetSize };
  const services = Array.from({ length: SERVICES_PER_AGENT }, (_, at) => ({
    name: getSmallServiceName(number, at),
    port: 8000 + at,
    check: { ttl: "24h", status: "passing" },
  }));
  const vec = Array.from({ length: COORDINATE_DIMENSIONS }, () => Math.random() / 1000);
  const coordinate = { vec, error: 0.2, adjustment: 0, height: 0.0001 };
  new CoordinateReporter({
    ...common,
    ...COORDINATE_SCHEDULE,
    nodeName,
    coordinate: () => coordinate,
  });
  return LocalAgent.start({
    ...common,
    node: {
      id,
      node: nodeName,
      address: host,
      datacenter: DATACENTER,
      taggedAddresses: {},
      meta: {},
    },
    settings: LOCAL_SETTINGS,
    definitions: { services, checks: [] },
    directory: "",
    nodeToken: () => getAgentToken(number),
  });
}
