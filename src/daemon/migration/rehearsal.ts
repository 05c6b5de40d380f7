import type { Client } from "../../api/client/index.ts";
import { type Clock, waitForTimeSlice } from "../../lib/platform/index.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import { describeIncompleteCopy, findMissingObjects } from "./cutover/comparison.ts";
import type { Omissions } from "./cutover/coordinator.ts";
import { QUIET_PERIOD_MS } from "./cutover/limits.ts";
import { STORE_TITLES, type StoreName, type StoreUsage } from "./cutover/store.ts";
import { toRouteResponse } from "./relay/consul-servers.ts";
import { copyStore } from "./relay/copy-store.ts";
import { HttpStore } from "./relay/http-store.ts";
import type { StoreApi } from "./relay/store-api.ts";

/** The status with which Consul's ACL routes respond while ACLs are disabled. */
const ACLS_DISABLED_STATUS = 401;

export interface RehearsalOptions {
  /** Clients with management tokens. The content of Kvorum's store is replaced. */
  readonly clients: Readonly<Record<StoreName, Client>>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export interface Rehearsal extends Omissions {
  /** The lines with which a cutover would refuse the copy. */
  readonly differences: readonly string[];
  readonly pauseMs: number;
  readonly usage: StoreUsage;
}

/** Copies and compares Consul's store as a cutover does, but holds no requests. */
export async function rehearseCutover(options: RehearsalOptions): Promise<Rehearsal> {
  const { clients, clock, signal } = options;
  const { status } = await clients.consul.call("GET", "/v1/acl/token/self", { signal });
  const common = { hasAcls: status !== ACLS_DISABLED_STATUS, token: "", clock, signal };
  const open = (name: StoreName): HttpStore =>
    new HttpStore({ ...common, title: STORE_TITLES[name], api: toStoreApi(clients[name]) });
  const [consul, kvorum] = [open("consul"), open("kvorum")];

  const startedAt = clock.now();
  const before = await consul.listObjects();
  const keyIndex = await consul.readKeyIndex();
  const omissions = await copyStore({ consul, kvorum }, "kvorum", () => waitForTimeSlice(clock));
  const copied = await kvorum.listObjects();
  const missing = findMissingObjects(before, await consul.listObjects(), copied);
  if (!(await hasSameKeys(consul, kvorum, keyIndex))) missing.push("keys");
  return {
    ...omissions,
    differences: describeIncompleteCopy(missing),
    pauseMs: Math.max(QUIET_PERIOD_MS, clock.now() - startedAt),
    usage: await consul.readUsage(),
  };
}

/**
 * Compares the keys that have not changed in the source since `index`. It omits locked keys, because
 * no client renews their sessions in the copy.
 */
async function hasSameKeys(source: HttpStore, copy: HttpStore, index: number): Promise<boolean> {
  const unchanged = new Set<string>();
  const identify = ({ Key, ModifyIndex }: JsonObject): string => `${ModifyIndex} ${Key}`;
  const original = await source.hashKeys((entry) => {
    if (entry["Session"] || Number(entry["ModifyIndex"]) > index) return false;
    unchanged.add(identify(entry));
    return true;
  });
  const copied = await copy.hashKeys((entry) => unchanged.has(identify(entry)));
  return copied.hash === original.hash;
}

/** Sends each request with the client's own token. */
function toStoreApi(client: Client): StoreApi {
  return {
    send: async ({ method, url, body, signal }) =>
      toRouteResponse(await client.open(method, url, { signal, ...(body && { body }) })),
  };
}
