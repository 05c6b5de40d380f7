import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";

type Tree = Record<string, JsonValue | undefined>;

interface KeyAlias {
  /** The dotted key in another Consul version. */
  readonly from: string;
  /**
   * The equivalent key in Kvorum, or `undefined` if the setting is ignored because Kvorum always
   * has that behavior.
   */
  readonly to: string | undefined;
  /** Converts the value. Returns `undefined` if the value is not supported. */
  readonly value?: (raw: JsonValue) => JsonValue | undefined;
}

const TLS_FILES = ["ca_file", "ca_path", "cert_file", "key_file", "tls_cipher_suites"];

/**
 * Keys from Consul versions before 1.0 or after 1.8, according to its configuration docs and
 * upgrade notes. If several map to the same key, the first one present wins.
 */
const KEY_ALIASES: readonly KeyAlias[] = [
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
  { from: "telemetry.retry_failed_connection", to: undefined, value: (on) => on || undefined },
  { from: "tls.https.verify_server_hostname", to: undefined, value: (on) => (on ? undefined : on) },
  { from: "tls.defaults.use_auto_cert", to: "tls.grpc.use_auto_cert" },
  { from: "recursor", to: "recursors", value: (address) => [address] },
  { from: "statsd_addr", to: "telemetry.statsd_address" },
  { from: "statsite_addr", to: "telemetry.statsite_address" },
  { from: "statsite_prefix", to: "telemetry.metrics_prefix" },
  { from: "dogstatsd_addr", to: "telemetry.dogstatsd_addr" },
  { from: "dogstatsd_tags", to: "telemetry.dogstatsd_tags" },
  { from: "http_api_response_headers", to: "http_config.response_headers" },
  { from: "acl_enforce_version_8", to: undefined },
];

/**
 * Sections from other Consul versions that Kvorum does not have. Keys that remain in these sections
 * after translation are reported as unknown, with their full path.
 */
const FOREIGN_SECTIONS = ["rpc"];

/**
 * Translates keys from other Consul versions to their canonical names. Also returns the paths of
 * keys that have no equivalent.
 */
export function translateKeyAliases(raw: JsonObject): {
  readonly settings: JsonObject;
  readonly unknown: readonly string[];
} {
  const settings: Tree = { ...raw };
  for (const { from, to, value = (same: JsonValue) => same } of KEY_ALIASES) {
    const path = from.split(".");
    const found = getAtPath(settings, path);
    const converted = found === undefined || found === null ? undefined : value(unwrapBlock(found));
    if (converted === undefined) continue;
    take(settings, path);
    if (to !== undefined && getAtPath(settings, to.split(".")) === undefined)
      put(settings, to.split("."), converted);
  }
  for (const key of Object.keys(settings))
    if (DEFINITIONS.has(key.toLowerCase())) settings[key] = withArgs(key, settings[key] ?? null);
  // Consul 1.9 to 1.12 had this key. It is removed separately because its name contains a dot, so
  // it cannot be written as a dotted path.
  take(settings, ["telemetry", "disable_compat_1.9"]);
  const tlsDefaults = isJsonObject(unwrapBlock(getAtPath(settings, ["tls"]) ?? null))
    ? take(settings, ["tls", "defaults"])
    : undefined;
  const unknown = [
    ...getLeafPaths(tlsDefaults, "tls.defaults"),
    ...FOREIGN_SECTIONS.flatMap((name) => getLeafPaths(take(settings, [name]), name)),
  ];
  return { settings, unknown };
}

function tlsVersion(raw: JsonValue): JsonValue {
  return typeof raw === "string" ? raw.replace(/^TLSv1_([0-3])$/i, "tls1$1") : raw;
}

/**
 * `CHECKS` lists the keys that hold check definitions. `DEFINITIONS` adds the keys that can contain
 * nested checks, such as `service`.
 */
const CHECKS = new Set(["check", "checks"]);
const DEFINITIONS = new Set([...CHECKS, "service", "services", "connect", "sidecar_service"]);

/** Converts a check's `script` to `args` that run it in a shell. */
function withArgs(key: string, value: JsonValue): JsonValue {
  if (isJsonArray(value)) return value.map((each) => withArgs(key, each));
  if (!isJsonObject(value)) return value;
  const tree: Tree = { ...value };
  const script = getAtPath(tree, ["script"]);
  if (
    CHECKS.has(key.toLowerCase()) &&
    typeof script === "string" &&
    getAtPath(tree, ["args"]) === undefined
  ) {
    take(tree, ["script"]);
    tree["args"] = ["sh", "-c", script];
  }
  for (const inner of Object.keys(tree))
    if (DEFINITIONS.has(inner.toLowerCase())) tree[inner] = withArgs(inner, tree[inner] ?? null);
  return tree;
}

function getAtPath(
  tree: JsonObject,
  [name = "", ...rest]: readonly string[],
): JsonValue | undefined {
  const key = findKey(tree, name);
  const value = key === undefined ? undefined : tree[key];
  if (rest.length === 0 || value === undefined) return value;
  const inner = unwrapBlock(value);
  return isJsonObject(inner) ? getAtPath(inner, rest) : undefined;
}

/**
 * Removes and returns the value at a path. Copies the sections along the path, so that the caller's
 * input is not modified.
 */
function take(tree: Tree, [name = "", ...rest]: readonly string[]): JsonValue | undefined {
  const key = findKey(tree, name);
  if (key === undefined) return undefined;
  const value = tree[key];
  if (rest.length === 0) {
    delete tree[key];
    return value;
  }
  const section = unwrapBlock(value ?? null);
  if (!isJsonObject(section)) return undefined;
  const inner: Tree = { ...section };
  const taken = take(inner, rest);
  tree[key] = inner as JsonObject;
  return taken;
}

function put(tree: Tree, [name = "", ...rest]: readonly string[], value: JsonValue): void {
  const key = findKey(tree, name) ?? name;
  if (rest.length === 0) {
    tree[key] = value;
    return;
  }
  const before = unwrapBlock(tree[key] ?? null);
  const inner: Tree = isJsonObject(before) ? { ...before } : {};
  put(inner, rest, value);
  tree[key] = inner as JsonObject;
}

/** Returns the paths of all leaf values in a section, skipping empty sections. */
function getLeafPaths(value: JsonValue | undefined, path: string): readonly string[] {
  if (value === undefined || value === null) return [];
  const inner = unwrapBlock(value);
  return isJsonObject(inner)
    ? Object.entries(inner).flatMap(([key, each]) => getLeafPaths(each, `${path}.${key}`))
    : [path];
}

function findKey(tree: JsonObject, name: string): string | undefined {
  return Object.hasOwn(tree, name)
    ? name
    : Object.keys(tree).find((key) => key.toLowerCase() === name);
}

/** Unwraps an HCL block, which is parsed as a one-element list. */
function unwrapBlock(value: JsonValue): JsonValue {
  return isJsonArray(value) && value.length === 1 && isJsonObject(value[0] ?? null)
    ? (value[0] ?? null)
    : value;
}
