import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";

type Tree = Record<string, JsonValue | undefined>;

interface Renamed {
  /** As another version of Consul calls it; sections apart by dots. */
  readonly from: string;
  /** As it is called here; `undefined`: it asks for what is so anyway, and is passed over. */
  readonly to: string | undefined;
  /** The value as it is written here; `undefined`: this one is not understood. */
  readonly value?: (given: JsonValue) => JsonValue | undefined;
}

const TLS_FILES = ["ca_file", "ca_path", "cert_file", "key_file", "tls_cipher_suites"];

/** Settings that Consul before 1.0 or after 1.8 spells in another way, by its configuration docs and upgrade notes. The first of several that are there counts. */
const RENAMED: readonly Renamed[] = [
  { from: "ui_config.enabled", to: "ui" },
  { from: "ui_config.dir", to: "ui_dir" },
  { from: "ui_config.content_path", to: "ui_content_path" },
  ...TLS_FILES.map((key) => ({ from: `tls.defaults.${key}`, to: key })),
  { from: "tls.defaults.tls_min_version", to: "tls_min_version", value: tlsVersion },
  { from: "tls.defaults.verify_incoming", to: "verify_incoming" },
  { from: "tls.defaults.verify_outgoing", to: "verify_outgoing" },
  { from: "tls.defaults.verify_server_hostname", to: "verify_server_hostname" },
  { from: "acl.tokens.initial_management", to: "acl.tokens.master" },
  { from: "acl.tokens.agent_recovery", to: "acl.tokens.agent_master" },
  { from: "ports.grpc_tls", to: undefined, value: (port) => (Number(port) < 0 ? port : undefined) },
  { from: "use_streaming_backend", to: undefined },
  { from: "rpc.enable_streaming", to: undefined },
  { from: "telemetry.retry_failed_configuration", to: undefined },
  { from: "recursor", to: "recursors", value: (address) => [address] },
  { from: "statsd_addr", to: "telemetry.statsd_address" },
  { from: "statsite_addr", to: "telemetry.statsite_address" },
  { from: "statsite_prefix", to: "telemetry.metrics_prefix" },
  { from: "dogstatsd_addr", to: "telemetry.dogstatsd_addr" },
  { from: "dogstatsd_tags", to: "telemetry.dogstatsd_tags" },
  { from: "http_api_response_headers", to: "http_config.response_headers" },
  { from: "acl_enforce_version_8", to: undefined },
];

/** Sections that this version has no key in: what is left there is told by its whole path. */
const FOREIGN_SECTIONS = ["ui_config", "rpc"];

/** A configuration with settings of other versions of Consul as they are spelled here, and the paths of those that have no counterpart. */
export function inOwnSpelling(given: JsonObject): { readonly settings: JsonObject; readonly unknown: readonly string[] } {
  const settings: Tree = { ...given };
  for (const { from, to, value = (same: JsonValue) => same } of RENAMED) {
    const path = from.split(".");
    const found = at(settings, path);
    const said = found === undefined || found === null ? undefined : value(unwrapped(found));
    if (said === undefined) continue;
    take(settings, path);
    if (to !== undefined && at(settings, to.split(".")) === undefined) put(settings, to.split("."), said);
  }
  for (const key of Object.keys(settings)) if (DEFINITIONS.has(key.toLowerCase())) settings[key] = withArgs(key, settings[key] ?? null);
  const tlsDefaults = isJsonObject(unwrapped(at(settings, ["tls"]) ?? null)) ? take(settings, ["tls", "defaults"]) : undefined;
  const unknown = [...leaves(tlsDefaults, "tls.defaults"), ...FOREIGN_SECTIONS.flatMap((name) => leaves(take(settings, [name]), name))];
  return { settings, unknown };
}

function tlsVersion(given: JsonValue): JsonValue {
  return typeof given === "string" ? given.replace(/^TLSv1_([0-3])$/i, "tls1$1") : given;
}

/** Where checks are defined, and what holds them. */
const CHECKS = new Set(["check", "checks"]);
const DEFINITIONS = new Set([...CHECKS, "service", "services", "connect", "sidecar_service"]);

/** The `script` of a check, which a shell runs, as `args`. */
function withArgs(key: string, value: JsonValue): JsonValue {
  if (isJsonArray(value)) return value.map((each) => withArgs(key, each));
  if (!isJsonObject(value)) return value;
  const tree: Tree = { ...value };
  const script = at(tree, ["script"]);
  if (CHECKS.has(key.toLowerCase()) && typeof script === "string" && at(tree, ["args"]) === undefined) {
    take(tree, ["script"]);
    tree["args"] = ["sh", "-c", script];
  }
  for (const inner of Object.keys(tree)) if (DEFINITIONS.has(inner.toLowerCase())) tree[inner] = withArgs(inner, tree[inner] ?? null);
  return tree;
}

function at(tree: JsonObject, [name = "", ...rest]: readonly string[]): JsonValue | undefined {
  const key = keyOf(tree, name);
  const value = key === undefined ? undefined : tree[key];
  if (rest.length === 0 || value === undefined) return value;
  const inner = unwrapped(value);
  return isJsonObject(inner) ? at(inner, rest) : undefined;
}

/** Takes it out of the tree; sections on the way are copied, for they are somebody else's. */
function take(tree: Tree, [name = "", ...rest]: readonly string[]): JsonValue | undefined {
  const key = keyOf(tree, name);
  if (key === undefined) return undefined;
  const value = tree[key];
  if (rest.length === 0) {
    delete tree[key];
    return value;
  }
  const inner: Tree = { ...(unwrapped(value ?? null) as JsonObject) };
  const taken = take(inner, rest);
  tree[key] = inner as JsonObject;
  return taken;
}

function put(tree: Tree, [name = "", ...rest]: readonly string[], value: JsonValue): void {
  const key = keyOf(tree, name) ?? name;
  if (rest.length === 0) {
    tree[key] = value;
    return;
  }
  const before = unwrapped(tree[key] ?? null);
  const inner: Tree = isJsonObject(before) ? { ...before } : {};
  put(inner, rest, value);
  tree[key] = inner as JsonObject;
}

/** Paths of all that is in a section, but of empty sections. */
function leaves(value: JsonValue | undefined, path: string): readonly string[] {
  if (value === undefined || value === null) return [];
  const inner = unwrapped(value);
  return isJsonObject(inner) ? Object.entries(inner).flatMap(([key, each]) => leaves(each, `${path}.${key}`)) : [path];
}

function keyOf(tree: JsonObject, name: string): string | undefined {
  return Object.hasOwn(tree, name) ? name : Object.keys(tree).find((key) => key.toLowerCase() === name);
}

/** Blocks of HCL arrive as lists of one. */
function unwrapped(value: JsonValue): JsonValue {
  return isJsonArray(value) && value.length === 1 && isJsonObject(value[0] ?? null) ? (value[0] ?? null) : value;
}
