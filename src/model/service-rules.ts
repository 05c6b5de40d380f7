import { quoteGoString } from "../lib/util/encoding/go-quote.ts";
import { asString, isJsonArray, isJsonObject, type JsonObject } from "../lib/util/json.ts";
import type { ServiceDefinition } from "./agent.ts";
import type { CatalogNode, ServiceInstance } from "./catalog.ts";
import { MAX_META_KEY_LENGTH, MAX_META_PAIRS, MAX_META_VALUE_LENGTH, MAX_PORT } from "./limits.ts";

const WEIGHT_MAX = 65_535;
/**
 * The only reserved metadata key that users may set. It marks mesh gateways used for WAN
 * federation.
 */
const WAN_FEDERATION = "consul-wan-federation";
const GATEWAYS: readonly string[] = ["mesh-gateway", "terminating-gateway", "ingress-gateway"];

/** Formats a list of errors as Consul does. Returns an empty string if the list is empty. */
export function formatErrorList(errors: readonly string[]): string {
  if (errors.length === 0) return "";
  return `${errors.length} error${errors.length === 1 ? "" : "s"} occurred:\n${errors.map((error) => `\t* ${error}\n`).join("")}\n`;
}

/** The service fields that service mesh validation uses. */
export type MeshServiceFields = Pick<ServiceDefinition, "kind" | "port" | "proxy" | "connect">;

/**
 * Validates proxy, gateway and sidecar settings, and returns the error messages. `defaultType` is
 * the type name that messages use for an upstream without a type.
 */
export function getMeshServiceErrors(
  service: MeshServiceFields,
  defaultType = "service",
): readonly string[] {
  const { kind } = service;
  const errors: string[] = [];
  if (kind === "connect-proxy") errors.push(...getConnectProxyErrors(service, defaultType));
  if (GATEWAYS.includes(kind)) errors.push(...getGatewayErrors(service));
  const sidecar = service.connect?.sidecar;
  if (sidecar !== undefined) {
    if (sidecar.id !== "")
      errors.push("A SidecarService cannot specify an ID as this is managed by the agent");
    if (sidecar.connect?.sidecar !== undefined)
      errors.push("A SidecarService cannot have a nested SidecarService");
  }
  return errors;
}

function getConnectProxyErrors(
  { port, proxy, connect }: MeshServiceFields,
  defaultType: string,
): readonly string[] {
  const errors: string[] = [];
  if (asString(proxy?.["DestinationServiceName"]) === "")
    errors.push("Proxy.DestinationServiceName must be non-empty for Connect proxy services");
  if (port === 0) errors.push("Port must be set for a Connect proxy");
  if (connect?.native === true)
    errors.push("A Proxy cannot also be Connect Native, only typical services");
  const upstreams = proxy?.["Upstreams"];
  const binds = new Set<string>();
  const targets = new Set<string>();
  for (const upstream of isJsonArray(upstreams) ? upstreams : []) {
    if (!isJsonObject(upstream)) continue;
    const error = getUpstreamError(upstream);
    if (error !== undefined) {
      errors.push(error);
      continue;
    }
    const bind = `${asString(upstream?.["LocalBindAddress"]) || "127.0.0.1"}:${upstream["LocalBindPort"]}`;
    const {
      DestinationType: type = "",
      DestinationNamespace: namespace = "",
      DestinationName: name = "",
      Datacenter: datacenter = "",
    } = upstream;
    const target = `[type=${quoteGoString(String(type) || defaultType)}, name=${quoteGoString(String(name))}, namespace=${quoteGoString(String(namespace))}, datacenter=${quoteGoString(String(datacenter))}]`;
    if (targets.has(target)) {
      errors.push(`upstreams cannot contain duplicates of ${target}`);
      continue;
    }
    targets.add(target);
    if (binds.has(bind))
      errors.push(
        `upstreams cannot contain duplicates by local bind address and port; ${quoteGoString(bind)} is specified twice`,
      );
    binds.add(bind);
  }
  return [...errors, ...getExposeErrors(proxy)];
}

function getUpstreamError(upstream: JsonObject): string | undefined {
  const type = asString(upstream?.["DestinationType"]);
  if (!["", "service", "prepared_query"].includes(type))
    return `unknown upstream destination type: ${quoteGoString(type)}`;
  if (asString(upstream?.["DestinationName"]) === "")
    return "upstream destination name cannot be empty";
  return upstream["LocalBindPort"] === 0 ? "upstream local bind port cannot be zero" : undefined;
}

function getExposeErrors(proxy: JsonObject | undefined): readonly string[] {
  const expose = proxy?.["Expose"];
  const paths = isJsonObject(expose) ? expose["Paths"] : undefined;
  const errors: string[] = [];
  const known = { paths: new Set<string>(), ports: new Set<number>() };
  for (const each of isJsonArray(paths) ? paths : []) {
    if (!isJsonObject(each)) continue;
    const port = each["ListenerPort"] ?? 0;
    const path = asString(each?.["Path"]);
    if (path === "") errors.push("expose.paths: empty path exposed");
    if (known.paths.has(path)) errors.push("expose.paths: duplicate paths exposed");
    if (known.ports.has(Number(port)))
      errors.push("expose.paths: duplicate listener ports exposed");
    known.paths.add(path);
    known.ports.add(Number(port));
    if (typeof port !== "number" || port <= 0 || port > MAX_PORT)
      errors.push(`expose.paths: invalid listener port: ${String(port)}`);
  }
  return errors;
}

function getGatewayErrors({ kind, port, proxy, connect }: MeshServiceFields): readonly string[] {
  const errors: string[] = [];
  if (port === 0 && kind !== "ingress-gateway") errors.push(`Port must be non-zero for a ${kind}`);
  if (connect?.sidecar !== undefined)
    errors.push(`A ${kind} cannot have a sidecar service defined`);
  for (const name of [
    "DestinationServiceName",
    "DestinationServiceID",
    "LocalServiceAddress",
    "LocalServicePort",
    "Upstreams",
  ]) {
    if (proxy?.[name] !== undefined)
      errors.push(`The Proxy.${name} configuration is invalid for a ${kind}`);
  }
  return errors;
}

/**
 * Returns an error message if a node cannot be registered. Messages about IDs match
 * hashicorp/go-uuid.
 */
export function getCatalogNodeError({
  id,
  node,
}: Pick<CatalogNode, "id" | "node">): string | undefined {
  if (node === "") return "Must provide node";
  const error = id === "" ? undefined : getUuidError(id);
  return error === undefined ? undefined : `Bad node ID: ${error}`;
}

/** Returns hashicorp/go-uuid's error message if `id` is not a valid UUID. */
export function getUuidError(id: string): string | undefined {
  if (id.length !== 36) return "uuid string is wrong length";
  if (!/^.{8}-.{4}-.{4}-.{4}-.{12}$/.test(id)) return "uuid is improperly formatted";
  const invalidChar = /[^0-9a-fA-F]/.exec(id.replaceAll("-", ""))?.[0];
  if (invalidChar === undefined) return undefined;
  const code = (invalidChar.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  return `encoding/hex: invalid byte: U+${code} '${invalidChar}'`;
}

/**
 * Returns an error message if a service instance has an ID but no name, or has a wildcard address.
 */
export function getServiceInstanceError({
  id,
  service,
  address,
}: Pick<ServiceInstance, "id" | "service" | "address">): string | undefined {
  if (id !== "" && service === "") return "Must provide service name with ID";
  return isWildcardAddress(address) ? "Invalid service address" : undefined;
}

/** Reports whether an address is a wildcard, which clients cannot connect to. */
export function isWildcardAddress(address: string): boolean {
  return address === "0.0.0.0" || address === "::" || address === "[::]";
}

/** Returns Consul's error message if the service weights are invalid. */
export function getWeightsError(weights: ServiceDefinition["weights"]): string | undefined {
  if (weights === undefined) return undefined;
  if (weights.passing < 1) return "Passing must be greater than 0";
  if (weights.warning < 0) return "Warning must be greater or equal than 0";
  return Math.max(weights.passing, weights.warning) > WEIGHT_MAX
    ? "DNS Weight must be between 0 and 65535"
    : undefined;
}

/** Returns Consul's error message if the metadata is invalid for a service of this kind. */
export function getServiceMetaError(
  meta: ServiceDefinition["meta"],
  kind: string,
): string | undefined {
  const pairs = Object.entries(meta ?? {});
  if (pairs.length > MAX_META_PAIRS)
    return `Node metadata cannot contain more than ${MAX_META_PAIRS} key/value pairs`;
  for (const [key, value] of pairs) {
    const error = getMetaPairError(key, value, kind);
    if (error !== undefined) return `Couldn't load metadata pair ('${key}', '${value}'): ${error}`;
  }
  return undefined;
}

function getMetaPairError(key: string, value: string, kind: string): string | undefined {
  if (key === "") return "Key cannot be blank";
  if (!/^[a-zA-Z0-9_-]+$/.test(key)) return "Key contains invalid characters";
  if (key.length > MAX_META_KEY_LENGTH)
    return `Key is too long (limit: ${MAX_META_KEY_LENGTH} characters)`;
  if (key.startsWith("consul-") && !(key === WAN_FEDERATION && kind === "mesh-gateway"))
    return "Key prefix 'consul-' is reserved for internal use";
  return value.length > MAX_META_VALUE_LENGTH
    ? `Value is too long (limit: ${MAX_META_VALUE_LENGTH} characters)`
    : undefined;
}
