// Translates the RPCs that an agent makes for itself to Consul's HTTP API.
import { buildKvUrlPath } from "../../../api/client/index.ts";
import { byteStringToUtf8, bytesToByteString } from "../../../lib/util/byte-string.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../../lib/util/json.ts";
import {
  type CatalogNode,
  type Check,
  DEFAULT_READ_OPTIONS,
  decodeRegistration,
  type InstanceWithChecks,
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  type ReadOptions,
  type ReadResponse,
  type ServiceInstance,
  writeCheck,
  writeNodeCoordinate,
  writeService,
} from "../../../model/index.ts";
import { resolveConsulToken } from "./consul-acl.ts";
import { getHeader, readJson, type StoreApi } from "./store-api.ts";

type QueryPairs = readonly (readonly [string, string])[];

/** Sends the HTTP requests of one RPC, with its token, datacenter and read options. */
class ConsulCall {
  readonly #context: ConsulCallContext;
  readonly #options: ReadOptions;

  constructor(context: ConsulCallContext, options: Partial<ReadOptions> | undefined) {
    this.#context = context;
    this.#options = { ...DEFAULT_READ_OPTIONS, ...options };
  }

  async get<T>(
    path: string,
    decode: (value: JsonValue) => T,
    parameters: QueryPairs = [],
    headers: Readonly<Record<string, string>> = {},
  ): Promise<ReadResponse<T>> {
    const { api, signal } = this.#context;
    const { token, consistency, minIndex, maxWaitMs, filter } = this.#options;
    const url = this.#buildUrl(path, [
      ...parameters,
      [consistency === "default" ? "leader" : consistency, "1"],
      ["index", minIndex > 0 ? String(minIndex) : ""],
      ["wait", maxWaitMs > 0 ? `${Math.ceil(maxWaitMs)}ms` : ""],
      ["filter", filter],
    ]);
    const response = await api.send({ method: "GET", url, token, headers, signal });
    const meta = {
      index: Number(getHeader(response, "x-consul-index")),
      lastContactMs: Number(getHeader(response, "x-consul-lastcontact")),
      knownLeader: getHeader(response, "x-consul-knownleader") !== "false",
    };
    return { value: decode(await readJson(response)), meta };
  }

  async getWithMigrationToken(path: string): Promise<JsonValue> {
    const call = new ConsulCall(this.#context, { token: this.#context.migrationToken });
    return (await call.get(`/v1/${path}`, (value) => value)).value;
  }

  async put(path: string, body: string | Uint8Array, query: QueryPairs = []): Promise<JsonValue> {
    const { api, signal } = this.#context;
    const { token } = this.#options;
    const url = this.#buildUrl(path, query);
    return readJson(await api.send({ method: "PUT", url, token, body: Buffer.from(body), signal }));
  }

  #buildUrl(path: string, parameters: QueryPairs): string {
    const query = new URLSearchParams();
    for (const [name, value] of [...parameters, ["dc", this.#options.datacenter] as const])
      if (value !== "") query.append(name, value);
    return `${path}?${query}`;
  }
}

export interface ConsulCallContext {
  readonly api: StoreApi;
  readonly migrationToken: string;
  readonly signal: AbortSignal;
}

type Translation<M extends MethodName> = (
  request: MethodRequest<M>,
  call: ConsulCall,
) => Promise<MethodResponse<M>>;

const NO_INDEXES = { createIndex: 0, modifyIndex: 0 };
const LOOSE = { loose: true };

const TRANSLATIONS: { readonly [M in MethodName]?: Translation<M> } = {
  async "Catalog.Register"({ registration: { node, service, checks, skipNodeUpdate } }, call) {
    const body = writeJson({
      ID: node.id,
      Node: node.node,
      Address: node.address,
      TaggedAddresses: node.taggedAddresses ?? null,
      NodeMeta: node.meta ?? null,
      SkipNodeUpdate: skipNodeUpdate,
      Service: service ? parseJson(writeService({ ...service, ...NO_INDEXES }, "null")) : null,
      Checks: checks.map((check) => parseJson(writeCheck({ ...check, ...NO_INDEXES }, "null"))),
    });
    await call.put("/v1/catalog/register", body);
    return undefined;
  },
  async "Catalog.Deregister"({ node, serviceId, checkId }, call) {
    const body = writeJson({ Node: node, ServiceID: serviceId, CheckID: checkId });
    await call.put("/v1/catalog/deregister", body).catch((error: unknown) => {
      // With ACLs, Consul refuses to remove what is already gone.
      if (!(error instanceof KvorumError) || error.code !== "unknown-service") throw error;
    });
  },
  async "Coordinate.Update"({ update }, call) {
    await call.put("/v1/coordinate/update", writeNodeCoordinate(update));
  },
  "Catalog.Nodes": (request, call) =>
    call.get("/v1/catalog/nodes", decodeList(decodeNode), getNodeParameters(request)),
  "Catalog.NodeServices": ({ node }, call) =>
    call.get(`/v1/catalog/node/${encodeURIComponent(node)}`, (value) => {
      if (value === null) return undefined;
      const { Node, Services } = asJsonObject(value);
      const rows = Object.values(asJsonObject(Services));
      const services = rows.flatMap((row) => decodeService(node, asJsonObject(row)) ?? []);
      return { node: decodeNode(asJsonObject(Node)), services };
    }),
  "Health.Node": ({ node }, call) =>
    call.get(`/v1/health/node/${encodeURIComponent(node)}`, decodeList(decodeCheck)),
  "Health.ServiceNodes": ({ service, connect, tags, ...request }, call) =>
    call.get(
      `/v1/health/${connect ? "connect" : "service"}/${encodeURIComponent(service)}`,
      decodeList(decodeInstance),
      [...tags.map((tag) => ["tag", tag] as const), ...getNodeParameters(request)],
    ),
  "Internal.Services": ({ options }, call) =>
    call.get(
      "/v1/internal/ui/nodes",
      decodeList((row) => decodeNodeDump({ ...row, Datacenter: options.datacenter })),
    ),
  async "Query.Execute"({ idOrName, connect, limit, source }, call) {
    const { value, meta } = await call.get(
      `/v1/query/${encodeURIComponent(idOrName)}/execute`,
      asJsonObject,
      Object.entries({ connect: String(connect), limit: String(limit), near: source.near }),
      { "x-forwarded-for": source.ip },
    );
    const { Service, Nodes, DNS, Datacenter, Failovers } = value;
    if (Service === undefined) throw new KvorumError("not-found", "Query not found");
    const found = {
      service: asString(Service),
      instances: decodeList(decodeInstance)(Nodes),
      ttl: asString(asJsonObject(DNS)["TTL"]),
      datacenter: asString(Datacenter),
    };
    return { found, failovers: Number(Failovers), meta };
  },
  async "Acl.Resolve"({ datacenter }, call) {
    const { value: token, meta } = await call.get("/v1/acl/token/self", asJsonObject);
    const read = (path: string): Promise<JsonValue> => call.getWithMigrationToken(path);
    return { value: await resolveConsulToken(token, datacenter, read), meta };
  },
  // Remote execution reads its job and writes its output with these two methods.
  "KV.Get": ({ key }, call) =>
    call.get(buildKvUrlPath(byteStringToUtf8(key)), (value) => {
      const [entry] = asJsonObjects(value);
      if (entry === undefined) return undefined;
      return {
        key,
        value: bytesToByteString(Buffer.from(asString(entry["Value"]), "base64")),
        flags: BigInt(String(entry["Flags"])),
        lockIndex: Number(entry["LockIndex"]),
        session: asString(entry["Session"]),
        ...decodeIndexes(entry),
      };
    }),
  async "KV.Apply"({ write }, call) {
    if (write.verb !== "lock") throw createNotRelayedError();
    const query = Object.entries({ acquire: write.session, flags: String(write.flags) });
    const path = buildKvUrlPath(byteStringToUtf8(write.key));
    return (await call.put(path, write.value, query)) === true;
  },
  // Consul restricts its callers only with ACLs.
  "Swarm.Restricted": async () => ({
    value: false,
    meta: { index: 1, lastContactMs: 0, knownLeader: true },
  }),
};

export function isTranslated(method: MethodName): boolean {
  return method in TRANSLATIONS;
}

/** Runs an RPC on Consul. Rejects with code `unavailable` if it has no translation. */
export async function callConsul<M extends MethodName>(
  context: ConsulCallContext,
  method: M,
  request: MethodRequest<M>,
): Promise<MethodResponse<M>> {
  const translate: Translation<M> | undefined = TRANSLATIONS[method];
  if (translate === undefined) throw createNotRelayedError();
  const { options } = request as { readonly options?: Partial<ReadOptions> };
  return translate(request, new ConsulCall(context, options));
}

export function createNotRelayedError(): KvorumError {
  return new KvorumError(
    "unavailable",
    'This feature needs Kvorum\'s servers, but Consul is active. See "kvorum migrate status"',
  );
}

function getNodeParameters({ nodeMeta, near }: MethodRequest<"Catalog.Nodes">): QueryPairs {
  const pairs = Object.entries(nodeMeta).map((pair) => ["node-meta", pair.join(":")] as const);
  return [...pairs, ["near", near]];
}

function decodeList<T>(
  decode: (row: JsonObject) => T | readonly T[],
): (value: JsonValue | undefined) => readonly T[] {
  return (value) => asJsonObjects(value).flatMap(decode);
}

export function decodeIndexes({ CreateIndex = 0, ModifyIndex = 0 }: JsonObject): typeof NO_INDEXES {
  return { createIndex: Number(CreateIndex), modifyIndex: Number(ModifyIndex) };
}

function decodeNode(row: JsonObject): CatalogNode {
  const { node } = decodeRegistration(
    { ...row, NodeMeta: row["Meta"] ?? null },
    LOOSE,
  ).registration;
  return { ...node, ...decodeIndexes(row) };
}

function decodeService(node: string, row: JsonObject): ServiceInstance | undefined {
  const { service } = decodeRegistration({ Node: node, Service: row }, LOOSE).registration;
  return service && { ...service, ...decodeIndexes(row) };
}

function decodeCheck(row: JsonObject): readonly Check[] {
  const { checks } = decodeRegistration({ Check: row }, LOOSE).registration;
  return checks.map((check) => ({ ...check, ...decodeIndexes(row) }));
}

function decodeInstance({ Node, Service, Checks }: JsonObject): readonly InstanceWithChecks[] {
  const node = decodeNode(asJsonObject(Node));
  const service = decodeService(node.node, asJsonObject(Service));
  return service === undefined ? [] : [{ node, service, checks: decodeList(decodeCheck)(Checks) }];
}

function decodeNodeDump({ Services, Checks, ...Node }: JsonObject): readonly InstanceWithChecks[] {
  return asJsonObjects(Services).flatMap((Service) => {
    const owners = ["", Service["ID"]];
    const checks = asJsonObjects(Checks).filter(({ ServiceID }) => owners.includes(ServiceID));
    return decodeInstance({ Node, Service, Checks: checks });
  });
}
