import type { JsonObject } from "../../lib/util/json.ts";
import { omitUndefined } from "../../lib/util/objects.ts";
import {
  type DecodedValue,
  type GoFieldDecoder,
  goAny,
  goBool,
  goInt,
  goMap,
  goSlice,
  goString,
  goStruct,
  optional,
} from "./go-struct.ts";
import {
  unsupportedEnterpriseField,
  unsupportedMeshField,
  unsupportedPeeringField,
} from "./unsupported.ts";

export const EMPTY_PROXY = `{"MeshGateway":{},"Expose":{}}`;

const meshGateway = goStruct("structs.MeshGatewayConfig", { Mode: goString });
const UPSTREAM = {
  DestinationPartition: unsupportedEnterpriseField,
  DestinationPeer: unsupportedPeeringField,
  LocalBindSocketPath: unsupportedMeshField,
  LocalBindSocketMode: unsupportedMeshField,
  CentrallyConfigured: unsupportedMeshField,
  DestinationType: goString,
  DestinationNamespace: goString,
  DestinationName: goString,
  Datacenter: goString,
  LocalBindAddress: goString,
  LocalBindPort: goInt,
  Config: goMap(goAny, "interface {}"),
  MeshGateway: meshGateway,
} as const;
const upstream = goStruct("structs.Upstream", UPSTREAM, {
  spellings: {
    destination_type: "DestinationType",
    destination_namespace: "DestinationNamespace",
    destination_name: "DestinationName",
    local_bind_address: "LocalBindAddress",
    local_bind_port: "LocalBindPort",
  },
});
const EXPOSE_PATH = {
  ListenerPort: goInt,
  Path: goString,
  LocalPathPort: goInt,
  Protocol: goString,
  ParsedFromCheck: goBool,
} as const;
const exposePath = goStruct("structs.ExposePath", EXPOSE_PATH, {
  spellings: { listener_port: "ListenerPort", local_path_port: "LocalPathPort" },
});
const PROXY = {
  EnvoyExtensions: unsupportedMeshField,
  LocalServiceSocketPath: unsupportedMeshField,
  Mode: unsupportedMeshField,
  TransparentProxy: unsupportedMeshField,
  AccessLogs: unsupportedMeshField,
  DestinationServiceName: goString,
  DestinationServiceID: goString,
  LocalServiceAddress: goString,
  LocalServicePort: goInt,
  Config: goMap(goAny, "interface {}"),
  MeshGateway: meshGateway,
} as const;
const proxyBody = goStruct(
  "structs.ConnectProxyConfig",
  {
    ...PROXY,
    Upstreams: goSlice(upstream, "structs.Upstream"),
    Expose: goStruct("structs.ExposeConfig", {
      Checks: goBool,
      Paths: goSlice(exposePath, "structs.ExposePath"),
    }),
  },
  {
    spellings: {
      destination_service_name: "DestinationServiceName",
      destination_service_id: "DestinationServiceID",
      local_service_address: "LocalServiceAddress",
      local_service_port: "LocalServicePort",
    },
  },
);

/** Proxy settings in transactions, which accept only the API client's field names. */
const txnProxyBody = goStruct("api.AgentServiceConnectProxyConfig", {
  ...PROXY,
  Upstreams: goSlice(goStruct("api.Upstream", UPSTREAM), "api.Upstream"),
  Expose: goStruct("api.ExposeConfig", {
    Checks: goBool,
    Paths: goSlice(goStruct("api.ExposePath", EXPOSE_PATH), "api.ExposePath"),
  }),
});

/**
 * Decodes Connect proxy settings and normalizes them to Consul's output format. `undefined` means
 * empty settings.
 */
function createProxyField(
  body: GoFieldDecoder<DecodedValue<typeof proxyBody>>,
): GoFieldDecoder<JsonObject | undefined> {
  return {
    shape: body.shape,
    zero: undefined,
    read: (value, location) =>
      value === null ? undefined : normalizeProxy(body.read(value, location)),
  };
}

export const proxySettingsField = createProxyField(proxyBody);
export const txnProxyField = createProxyField(txnProxyBody);

const connectBody = optional(
  goStruct(
    "structs.ServiceConnect",
    { Native: goBool, SidecarService: goAny },
    { loose: true, spellings: { sidecar_service: "SidecarService" } },
  ),
);

/**
 * Decodes a service's `Connect` field and keeps only the `Native` flag. The sidecar definition is
 * dropped, because only the agent uses it.
 */
export const connectSettingsField: GoFieldDecoder<JsonObject | undefined> = {
  shape: connectBody.shape,
  zero: undefined,
  read(value, location) {
    const decoded = connectBody.read(value, location);
    return decoded?.Native === true ? { Native: true } : undefined;
  },
};

function normalizeProxy(decoded: DecodedValue<typeof proxyBody>): JsonObject {
  const paths = decoded.Expose.Paths ?? [];
  const normalized: JsonObject = {
    DestinationServiceName: decoded.DestinationServiceName || undefined,
    DestinationServiceID: decoded.DestinationServiceID || undefined,
    LocalServiceAddress: decoded.LocalServiceAddress || undefined,
    LocalServicePort: decoded.LocalServicePort || undefined,
    Config:
      decoded.Config === undefined || Object.keys(decoded.Config).length === 0
        ? undefined
        : decoded.Config,
    Upstreams:
      decoded.Upstreams === undefined || decoded.Upstreams.length === 0
        ? undefined
        : decoded.Upstreams.map(normalizeUpstream),
    MeshGateway: normalizeMeshGateway(decoded.MeshGateway),
    Expose: omitUndefined({
      Checks: decoded.Expose.Checks || undefined,
      Paths: paths.length === 0 ? undefined : paths.map(normalizeExposePath),
    }),
  };
  return omitUndefined(normalized);
}

function normalizeUpstream(decoded: DecodedValue<typeof upstream>): JsonObject {
  return omitUndefined({
    DestinationType: decoded.DestinationType,
    DestinationNamespace: decoded.DestinationNamespace || undefined,
    DestinationName: decoded.DestinationName,
    Datacenter: decoded.Datacenter,
    LocalBindAddress: decoded.LocalBindAddress || undefined,
    LocalBindPort: decoded.LocalBindPort,
    Config: decoded.Config ?? null,
    MeshGateway: normalizeMeshGateway(decoded.MeshGateway),
  });
}

function normalizeExposePath(decoded: DecodedValue<typeof exposePath>): JsonObject {
  return omitUndefined({
    ListenerPort: decoded.ListenerPort || undefined,
    Path: decoded.Path || undefined,
    LocalPathPort: decoded.LocalPathPort || undefined,
    Protocol: decoded.Protocol || undefined,
    ParsedFromCheck: decoded.ParsedFromCheck,
  });
}

function normalizeMeshGateway(decoded: DecodedValue<typeof meshGateway>): JsonObject {
  return decoded.Mode === "" ? {} : { Mode: decoded.Mode };
}
