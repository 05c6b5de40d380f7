import { durationToMs, formatDurationMs } from "../../lib/util/duration.ts";
import type { JsonObject, JsonValue } from "../../lib/util/json.ts";
import { mapValues } from "../../lib/util/objects.ts";
import type { CheckDefinition, ServiceDefinition } from "../agent.ts";
import {
  type DecodedStruct,
  type DecodedValue,
  decodeJson,
  type GoFieldDecoder,
  goBool,
  goDuration,
  goInt,
  goMap,
  goSlice,
  goString,
  goStruct,
  optional,
} from "./go-struct.ts";
import { encodePorts, portsField, toServicePorts, toTaggedAddresses } from "./ports.ts";
import { proxySettingsField } from "./proxy.ts";
import { TENANCY_FIELDS, unimplementedField, unsupportedMeshField } from "./unsupported.ts";

/**
 * The fields shared by standalone checks and checks nested in a service definition. Decoding was
 * verified against Consul 1.8.7.
 */
const CHECK_FIELDS = {
  ...TENANCY_FIELDS,
  UDP: goString,
  H2PING: goString,
  H2PingUseTLS: optional(goBool),
  TLSServerName: goString,
  DisableRedirects: goBool,
  TCPUseTLS: goBool,
  FailuresBeforeWarning: goInt,
  OSService: unimplementedField,
  Name: goString,
  Notes: goString,
  Status: goString,
  ScriptArgs: goSlice(goString, "string"),
  HTTP: goString,
  Header: goMap(goSlice(goString, "string"), "[]string"),
  Method: goString,
  Body: goString,
  TCP: goString,
  Interval: goDuration,
  AliasNode: goString,
  AliasService: goString,
  DockerContainerID: goString,
  Shell: goString,
  GRPC: goString,
  GRPCUseTLS: goBool,
  TLSSkipVerify: goBool,
  Timeout: goDuration,
  TTL: goDuration,
  SuccessBeforePassing: goInt,
  FailuresBeforeCritical: goInt,
  DeregisterCriticalServiceAfter: goDuration,
  OutputMaxSize: goInt,
} as const;

const CHECK_ALIASES: Readonly<Record<string, string>> = {
  args: "ScriptArgs",
  script_args: "ScriptArgs",
  deregister_critical_service_after: "DeregisterCriticalServiceAfter",
  docker_container_id: "DockerContainerID",
  tls_skip_verify: "TLSSkipVerify",
  tls_server_name: "TLSServerName",
  disable_redirects: "DisableRedirects",
  tcp_use_tls: "TCPUseTLS",
  grpc_use_tls: "GRPCUseTLS",
  h2ping_use_tls: "H2PingUseTLS",
  service_id: "ServiceID",
};
const SERVICE_ALIASES: Readonly<Record<string, string>> = {
  enable_tag_override: "EnableTagOverride",
  socket_path: "SocketPath",
  tagged_addresses: "TaggedAddresses",
};

const CHECK_NAMES = { spellings: CHECK_ALIASES } as const;
export const checkDefinitionDecoder = goStruct(
  "structs.CheckDefinition",
  { ID: goString, ServiceID: goString, Token: goString, ...CHECK_FIELDS },
  CHECK_NAMES,
);
const nestedCheck = goStruct(
  "structs.CheckType",
  {
    CheckID: goString,
    ProxyHTTP: goString,
    ProxyGRPC: goString,
    ServiceID: goString,
    ...CHECK_FIELDS,
  },
  CHECK_NAMES,
);

export const address = goStruct("structs.ServiceAddress", { Address: goString, Port: goInt });
export const weights = goStruct("structs.Weights", { Passing: goInt, Warning: goInt });

const SERVICE_FIELDS = {
  ...TENANCY_FIELDS,
  Locality: unsupportedMeshField,
  Ports: portsField,
  Kind: goString,
  ID: goString,
  Name: goString,
  Tags: goSlice(goString, "string"),
  Address: goString,
  TaggedAddresses: goMap(address, "structs.ServiceAddress"),
  Meta: goMap(goString, "string"),
  Port: goInt,
  SocketPath: goString,
  Check: optional(nestedCheck),
  Checks: goSlice(nestedCheck, "*structs.CheckType"),
  Weights: optional(weights),
  Token: goString,
  EnableTagOverride: goBool,
  Proxy: proxySettingsField,
} as const;

/**
 * Decodes `Connect`, which may contain a sidecar service. The decoder accepts a sidecar inside
 * another sidecar, so that later validation can reject it with a clearer error.
 */
const connect: GoFieldDecoder<ServiceDefinition["connect"]> = {
  shape: { kind: "recursive", resolve: connectFields },
  zero: undefined,
  read(value, location) {
    if (value === null) return undefined;
    const decoded = connectFields().read(value, location);
    return { native: decoded.Native, sidecar: decoded.SidecarService };
  },
};
const serviceFields = goStruct(
  "structs.ServiceDefinition",
  { ...SERVICE_FIELDS, Connect: connect },
  { spellings: SERVICE_ALIASES },
);
export const serviceDefinitionDecoder: GoFieldDecoder<ServiceDefinition> = {
  shape: serviceFields.shape,
  zero: toServiceDefinition(serviceFields.zero),
  read: (value, location) => toServiceDefinition(serviceFields.read(value, location)),
};

/**
 * Creates the decoder for the fields of `Connect`. As in Consul, `Connect` is the only struct in a
 * service definition that ignores unknown fields.
 */
function connectFields() {
  return goStruct(
    "structs.ServiceConnect",
    { Native: goBool, SidecarService: optional(serviceDefinitionDecoder) },
    { loose: true, spellings: { sidecar_service: "SidecarService" } },
  );
}

/**
 * Decodes a service from an `agent/service/register` body or from the configuration. Throws
 * `JsonDecodeError`.
 */
export function decodeServiceDefinition(body: JsonValue): ServiceDefinition {
  return decodeJson(serviceDefinitionDecoder, body);
}

/**
 * Decodes a check from an `agent/check/register` body or from the configuration. Throws
 * `JsonDecodeError`.
 */
export function decodeCheckDefinition(body: JsonValue): CheckDefinition {
  const decoded = decodeJson(checkDefinitionDecoder, body);
  return {
    ...toCheckDefinition(decoded),
    id: decoded.ID,
    serviceId: decoded.ServiceID,
    token: decoded.Token,
  };
}

export const checkUpdateDecoder = goStruct("agent.checkUpdate", {
  Status: goString,
  Output: goString,
});

/** Decodes an `agent/check/update` body. Throws `JsonDecodeError`. */
export function decodeCheckUpdate(body: JsonValue): {
  readonly status: string;
  readonly output: string;
} {
  const decoded = decodeJson(checkUpdateDecoder, body);
  return { status: decoded.Status, output: decoded.Output };
}

/** Encodes a check as a registration body, which the agent persists to disk. */
export function encodeCheckDefinition(check: CheckDefinition): JsonObject {
  return {
    ID: check.id,
    Name: check.name,
    Notes: check.notes,
    ServiceID: check.serviceId,
    Token: check.token,
    Status: check.status,
    ScriptArgs: check.args,
    HTTP: check.http,
    Header: Object.fromEntries(Object.entries(check.header)),
    Method: check.method,
    Body: check.body,
    TCP: check.tcp,
    GRPC: check.grpc,
    GRPCUseTLS: check.grpcUseTls,
    TLSSkipVerify: check.tlsSkipVerify,
    DockerContainerID: check.dockerContainerId,
    Shell: check.shell,
    AliasNode: check.aliasNode,
    AliasService: check.aliasService,
    Interval: formatDurationMs(check.intervalMs),
    Timeout: formatDurationMs(check.timeoutMs),
    TTL: formatDurationMs(check.ttlMs),
    SuccessBeforePassing: check.successBeforePassing,
    FailuresBeforeCritical: check.failuresBeforeCritical,
    DeregisterCriticalServiceAfter: formatDurationMs(check.deregisterCriticalServiceAfterMs),
    OutputMaxSize: check.outputMaxBytes,
    TLSServerName: check.tlsServerName,
    DisableRedirects: check.disableRedirects,
    TCPUseTLS: check.tcpUseTls,
    UDP: check.udp,
    H2PING: check.h2ping,
    H2PingUseTLS: check.h2pingUseTls,
    FailuresBeforeWarning: check.failuresBeforeWarning,
  };
}

/**
 * Encodes a service as a registration body without checks or sidecar, which the agent persists to
 * disk.
 */
export function encodeServiceDefinition(definition: ServiceDefinition): JsonObject {
  const { taggedAddresses: tagged, weights: weight, connect: mesh } = definition;
  return {
    Kind: definition.kind,
    ID: definition.id,
    Name: definition.name,
    Tags: definition.tags ?? null,
    Address: definition.address,
    TaggedAddresses:
      tagged === undefined
        ? null
        : mapValues(tagged, (at) => ({ Address: at.address, Port: at.port })),
    Meta: definition.meta ?? null,
    Port: definition.port,
    Ports: definition.ports && encodePorts(definition.ports),
    SocketPath: definition.socketPath,
    Weights: weight === undefined ? null : { Passing: weight.passing, Warning: weight.warning },
    Token: definition.token,
    EnableTagOverride: definition.enableTagOverride,
    Proxy: definition.proxy ?? null,
    Connect: mesh === undefined ? null : { Native: mesh.native },
  };
}

function toServiceDefinition(decoded: DecodedValue<typeof serviceFields>): ServiceDefinition {
  const single = decoded.Check === undefined || isEmpty(decoded.Check) ? [] : [decoded.Check];
  return {
    kind: decoded.Kind,
    id: decoded.ID,
    name: decoded.Name,
    tags: decoded.Tags,
    address: decoded.Address,
    taggedAddresses: decoded.TaggedAddresses && toTaggedAddresses(decoded.TaggedAddresses),
    meta: decoded.Meta,
    ...toServicePorts(decoded),
    socketPath: decoded.SocketPath,
    weights: decoded.Weights && {
      passing: decoded.Weights.Passing,
      warning: decoded.Weights.Warning,
    },
    token: decoded.Token,
    enableTagOverride: decoded.EnableTagOverride,
    proxy: decoded.Proxy,
    connect: decoded.Connect,
    checks: [...single, ...(decoded.Checks ?? [])].map((check) => ({
      ...toCheckDefinition(check),
      id: check.CheckID,
      serviceId: "",
      token: "",
    })),
  };
}

/**
 * Reports whether a check has no fields set. The decoder ignores an empty `Check` field, but keeps
 * empty items in the `Checks` list.
 */
function isEmpty(decoded: DecodedValue<typeof nestedCheck>): boolean {
  return Object.values(decoded).every(
    (value) =>
      value === undefined || value === "" || value === 0 || value === 0n || value === false,
  );
}

function toCheckDefinition(
  decoded: DecodedStruct<typeof CHECK_FIELDS>,
): Omit<CheckDefinition, "id" | "serviceId" | "token"> {
  return {
    name: decoded.Name,
    notes: decoded.Notes,
    status: decoded.Status,
    args: decoded.ScriptArgs ?? [],
    http: decoded.HTTP,
    header: mapValues(decoded.Header ?? {}, (values) => values ?? []),
    method: decoded.Method,
    body: decoded.Body,
    tcp: decoded.TCP,
    grpc: decoded.GRPC,
    grpcUseTls: decoded.GRPCUseTLS,
    tlsSkipVerify: decoded.TLSSkipVerify,
    dockerContainerId: decoded.DockerContainerID,
    shell: decoded.Shell,
    aliasNode: decoded.AliasNode,
    aliasService: decoded.AliasService,
    intervalMs: durationToMs(decoded.Interval),
    timeoutMs: durationToMs(decoded.Timeout),
    ttlMs: durationToMs(decoded.TTL),
    successBeforePassing: decoded.SuccessBeforePassing,
    failuresBeforeCritical: decoded.FailuresBeforeCritical,
    deregisterCriticalServiceAfterMs: durationToMs(decoded.DeregisterCriticalServiceAfter),
    outputMaxBytes: decoded.OutputMaxSize,
    // Unset fields are omitted, so that older agents can read the persisted definition.
    ...(decoded.TLSServerName === "" ? {} : { tlsServerName: decoded.TLSServerName }),
    ...(decoded.DisableRedirects ? { disableRedirects: true } : {}),
    ...(decoded.TCPUseTLS ? { tcpUseTls: true } : {}),
    ...(decoded.UDP === "" ? {} : { udp: decoded.UDP }),
    ...(decoded.H2PING === ""
      ? {}
      : { h2ping: decoded.H2PING, h2pingUseTls: decoded.H2PingUseTLS ?? true }),
    ...(decoded.FailuresBeforeWarning === 0
      ? {}
      : { failuresBeforeWarning: decoded.FailuresBeforeWarning }),
  };
}
