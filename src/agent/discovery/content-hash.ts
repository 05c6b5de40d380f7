import { isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import type { LocalService } from "../../model/index.ts";

const OFFSET = 0xcbf29ce484222325n;
const PRIME = 0x100000001b3n;
const GATEWAYS: readonly string[] = ["mesh-gateway", "terminating-gateway", "ingress-gateway"];
/** Caches the hash of each service object. */
const SERVICE_HASH_CACHE = new WeakMap<LocalService, string>();
/** Caches the hashes of field and struct names. */
const NAME_HASH_CACHE = new Map<string, bigint>();

/**
 * Returns the content hash of a service, used for blocking queries on `agent/service`. It matches
 * Consul 1.8.7, so clients keep their hashes after a migration. It is FNV-1 over names and values,
 * with struct and map entries combined by XOR.
 */
export function computeServiceContentHash(service: LocalService): string {
  const cached = SERVICE_HASH_CACHE.get(service);
  if (cached !== undefined) return cached;
  const hash = serviceHash(service).toString(16);
  SERVICE_HASH_CACHE.set(service, hash);
  return hash;
}

function serviceHash(service: LocalService): bigint {
  const addresses = Object.entries(service.taggedAddresses ?? {});
  const inMesh = service.kind === "connect-proxy" || GATEWAYS.includes(service.kind);
  const native = isJsonObject(service.connect as JsonValue | undefined);
  return structHash("AgentService", {
    Kind: textHash(service.kind),
    ID: textHash(service.id),
    Service: textHash(service.service),
    Tags: listHash((service.tags ?? []).map(textHash)),
    Meta: mapHash(
      Object.entries(service.meta ?? {}).map(([name, value]) => [name, textHash(value)]),
    ),
    Port: intHash(service.port),
    // Hash `Ports` only if it is set. Consul 1.8.7 has no such field, so always including it would
    // produce hashes that differ from Consul's.
    ...(service.ports && { Ports: textHash(JSON.stringify(service.ports)) }),
    Address: textHash(service.address),
    TaggedAddresses: mapHash(
      addresses.map(([name, { address, port }]) => [
        name,
        structHash("ServiceAddress", { Address: textHash(address), Port: intHash(port) }),
      ]),
    ),
    Weights: structHash("AgentWeights", {
      Passing: intHash(service.weights.passing),
      Warning: intHash(service.weights.warning),
    }),
    EnableTagOverride: boolHash(service.enableTagOverride),
    CreateIndex: ZERO_HASH,
    ModifyIndex: ZERO_HASH,
    ContentHash: textHash(""),
    Proxy: inMesh ? proxyHash(service.proxy as JsonValue | undefined) : ZERO_HASH,
    Connect: native
      ? structHash("AgentServiceConnect", { Native: boolHash(true), SidecarService: ZERO_HASH })
      : ZERO_HASH,
  });
}

/**
 * Hashes a service's proxy settings from their JSON form. A missing field is hashed as an empty
 * value.
 */
function proxyHash(settings: JsonValue | undefined): bigint {
  const proxy = asObject(settings);
  const expose = asObject(proxy["Expose"]);
  return structHash("AgentServiceConnectProxyConfig", {
    DestinationServiceName: hashStringField(proxy["DestinationServiceName"]),
    DestinationServiceID: hashStringField(proxy["DestinationServiceID"]),
    LocalServiceAddress: hashStringField(proxy["LocalServiceAddress"]),
    LocalServicePort: hashIntField(proxy["LocalServicePort"]),
    Config: settingsHash(proxy["Config"]),
    Upstreams: listHash(asArray(proxy["Upstreams"]).map(upstreamHash)),
    MeshGateway: gatewayHash(proxy["MeshGateway"]),
    Expose: structHash("ExposeConfig", {
      Checks: boolHash(expose["Checks"] === true),
      Paths: listHash(asArray(expose["Paths"]).map(pathHash)),
    }),
  });
}

function upstreamHash(settings: JsonValue): bigint {
  const upstream = asObject(settings);
  return structHash("Upstream", {
    DestinationType: hashStringField(upstream["DestinationType"]),
    DestinationNamespace: hashStringField(upstream["DestinationNamespace"]),
    DestinationName: hashStringField(upstream["DestinationName"]),
    Datacenter: hashStringField(upstream["Datacenter"]),
    LocalBindAddress: hashStringField(upstream["LocalBindAddress"]),
    LocalBindPort: hashIntField(upstream["LocalBindPort"]),
    Config: settingsHash(upstream["Config"]),
    MeshGateway: gatewayHash(upstream["MeshGateway"]),
  });
}

function pathHash(settings: JsonValue): bigint {
  const path = asObject(settings);
  return structHash("ExposePath", {
    ListenerPort: hashIntField(path["ListenerPort"]),
    Path: hashStringField(path["Path"]),
    LocalPathPort: hashIntField(path["LocalPathPort"]),
    Protocol: hashStringField(path["Protocol"]),
    ParsedFromCheck: boolHash(path["ParsedFromCheck"] === true),
  });
}

function gatewayHash(settings: JsonValue | undefined): bigint {
  return structHash("MeshGatewayConfig", { Mode: hashStringField(asObject(settings)["Mode"]) });
}

/** Hashes free-form settings. Numbers are hashed as Go float64 values. */
function settingsHash(value: JsonValue | undefined): bigint {
  if (value === undefined || value === null) return 0n;
  return mapHash(
    Object.entries(asObject(value)).map(([name, each]) => [name, jsonHash(each ?? null)]),
  );
}

function jsonHash(value: JsonValue): bigint {
  if (value === null) return ZERO_HASH;
  if (typeof value === "string") return textHash(value);
  if (typeof value === "boolean") return boolHash(value);
  if (isJsonArray(value)) return listHash(value.map(jsonHash));
  if (isJsonObject(value)) return settingsHash(value);
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleLE(Number(value));
  return fnv(bytes);
}

function structHash(name: string, fields: Readonly<Record<string, bigint>>): bigint {
  return Object.entries(fields).reduce(
    (hash, [field, value]) => hash ^ combineHashes(nameHash(field), value),
    nameHash(name),
  );
}

function mapHash(entries: readonly (readonly [string, bigint])[]): bigint {
  return entries.reduce((hash, [name, value]) => hash ^ combineHashes(textHash(name), value), 0n);
}

function listHash(items: readonly bigint[]): bigint {
  return items.reduce((hash, item) => combineHashes(hash, item), 0n);
}

/** Combines two hashes in an order-dependent way. */
function combineHashes(a: bigint, b: bigint): bigint {
  const bytes = Buffer.alloc(16);
  bytes.writeBigUInt64LE(a, 0);
  bytes.writeBigUInt64LE(b, 8);
  return fnv(bytes);
}

function nameHash(name: string): bigint {
  const cached = NAME_HASH_CACHE.get(name);
  if (cached !== undefined) return cached;
  const hash = textHash(name);
  NAME_HASH_CACHE.set(name, hash);
  return hash;
}

function textHash(text: string): bigint {
  return fnv(Buffer.from(text));
}

function intHash(value: number): bigint {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64LE(BigInt(value));
  return fnv(bytes);
}

function boolHash(value: boolean): bigint {
  return fnv(Uint8Array.of(value ? 1 : 0));
}

/** FNV-1, 64 bits. */
function fnv(bytes: Uint8Array): bigint {
  let hash = OFFSET;
  for (const byte of bytes) hash = BigInt.asUintN(64, hash * PRIME) ^ BigInt(byte);
  return hash;
}

function asObject(value: JsonValue | undefined): Readonly<Record<string, JsonValue | undefined>> {
  return isJsonObject(value) ? value : {};
}

function asArray(value: JsonValue | undefined): readonly JsonValue[] {
  return isJsonArray(value) ? value : [];
}

function hashStringField(value: JsonValue | undefined): bigint {
  return textHash(typeof value === "string" ? value : "");
}

function hashIntField(value: JsonValue | undefined): bigint {
  return intHash(typeof value === "number" ? value : 0);
}

/** The hash of a nil pointer or the number 0. */
const ZERO_HASH = intHash(0);
