import { join } from "node:path";
import type { TlsClientOptions } from "../../../api/client/index.ts";
import { createRouteCaller, type Route, type RouteContext } from "../../../api/consul/index.ts";
import { type GossipService, KVORUM_ROLE_TAG } from "../../../cluster/gossip/index.ts";
import { type Platform, waitForTimeSlice } from "../../../lib/platform/index.ts";
import { assert, crashOnBug } from "../../../lib/util/assert.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { RpcBackend } from "../../../model/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { Site } from "../cutover/coordinator.ts";
import { Participant } from "../cutover/participant.ts";
import type { SiteMember } from "../cutover/preflight.ts";
import {
  INITIAL_RECORD,
  type MigrationRecord,
  STORE_TITLES,
  type StoreName,
} from "../cutover/store.ts";
import { ConsulServers } from "./consul-servers.ts";
import { copyStore, findCopyLosses } from "./copy-store.ts";
import { createGatedBackend } from "./gated-backend.ts";
import { createGatedRoutes } from "./gated-routes.ts";
import { HttpStore, parseRecord } from "./http-store.ts";
import { createOperatorRoutes } from "./operator-routes.ts";
import type { StoreApi } from "./store-api.ts";

const RECORD_FILE = "migration-record.json";

export interface RelayOptions {
  readonly config: RuntimeConfig;
  readonly platform: Platform;
  readonly scope: Scope;
  readonly lan: GossipService;
  readonly tls: TlsClientOptions;
  /** Reaches Kvorum's servers, whether or not their store is active. */
  readonly kvorum: RpcBackend;
}

/** Connects a migrating agent to the active store. */
export class Relay {
  /** Replaces the agent's backend. */
  readonly backend: RpcBackend;
  readonly #options: RelayOptions;
  readonly #consul: StoreApi;
  readonly #participant: Participant;
  #callKvorum: StoreApi["send"] | undefined;

  static async open(options: RelayOptions): Promise<Relay> {
    const saved = await options.platform.files.read(join(options.config.dataDir, RECORD_FILE));
    return new Relay(options, parseRecord(saved?.toString() ?? "") ?? INITIAL_RECORD);
  }

  private constructor(options: RelayOptions, record: MigrationRecord) {
    const { config, platform, scope, tls, kvorum } = options;
    const { clock, files, random } = platform;
    const { consulServers, token } = config.migration;
    const logger = platform.log.logger.named("migration");
    this.#options = options;
    this.#consul = scope.use(new ConsulServers(consulServers, tls, random));
    const save = (next: MigrationRecord): Promise<void> =>
      files
        .replace(join(config.dataDir, RECORD_FILE), Buffer.from(JSON.stringify(next)))
        .catch((error: unknown) => {
          crashOnBug(error);
          logger.warn("Failed to save the migration record", { error });
        });
    const stores = this.#openStores(token);
    const name = config.nodeName;
    const isFinished = (): boolean =>
      options.lan
        .members()
        .some(({ tags }) => tags.has(KVORUM_ROLE_TAG) && tags.get("role") === "consul");
    this.#participant = new Participant({ name, stores, record, save, isFinished, clock, logger });
    const { gate } = this.#participant;
    const consul = this.#consul;
    this.backend = createGatedBackend({ gate, kvorum, consul, migrationToken: token, clock });
  }

  /** Starts following the migration record, and returns the routes that the agent must serve. */
  start(context: RouteContext, getDefaultToken: () => string): readonly Route[] {
    const { scope, kvorum } = this.#options;
    const { gate } = this.#participant;
    this.#callKvorum = createRouteCaller({ ...context, backend: kvorum });
    scope.spawn("migration", (signal) => this.#participant.run(signal));
    return [
      ...createGatedRoutes(context, { gate, consul: this.#consul, getDefaultToken }),
      ...createOperatorRoutes((token) => this.#openSite(token || getDefaultToken())),
    ];
  }

  #openSite(token: string): Site {
    const { platform, lan } = this.#options;
    const stores = this.#openStores(token);
    const pause = (): Promise<void> => waitForTimeSlice(platform.clock);
    return {
      stores,
      participant: this.#participant,
      clock: platform.clock,
      listMembers: () => listSiteMembers(lan),
      copy: (to) => copyStore(stores, to, pause),
      findLosses: (from) => findCopyLosses(stores, from, pause),
    };
  }

  #openStores(token: string): Readonly<Record<StoreName, HttpStore>> {
    const { config, platform, scope } = this.#options;
    const { clock } = platform;
    const common = { token, hasAcls: config.access.enabled, clock, signal: scope.signal };
    const send: StoreApi["send"] = (request) => {
      assert(this.#callKvorum !== undefined, "the relay has started");
      return this.#callKvorum(request);
    };
    return {
      consul: new HttpStore({ ...common, title: STORE_TITLES.consul, api: this.#consul }),
      kvorum: new HttpStore({ ...common, title: STORE_TITLES.kvorum, api: { send } }),
    };
  }
}

function listSiteMembers(lan: GossipService): readonly SiteMember[] {
  return lan.members().flatMap(({ name, tags, status }): readonly SiteMember[] => {
    if (status === "left" || status === "none" || !tags.has("dc")) return [];
    const isAlive = status === "alive";
    // A migrating server has the role of a client.
    const isClient = tags.get("role") === "node";
    if (tags.has(KVORUM_ROLE_TAG))
      return [{ name, isAlive, role: isClient ? "participant" : "other" }];
    return [{ name, isAlive, role: isClient ? "other" : "consul-server" }];
  });
}
