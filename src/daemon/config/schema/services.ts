import {
  type KeySchema,
  keys,
  listOf,
  mapOf,
  OPAQUE_MAP,
  object,
  type SettingKind,
  STRINGS,
} from "./kinds.ts";

/** Schema of a Consul check definition. The aliases come from older Consul releases. */
export const CHECK: KeySchema = keys(
  {
    string: `id name notes service_id token status http method body tcp interval docker_container_id shell grpc
      alias_node alias_service timeout ttl deregister_critical_service_after`,
    bool: "grpc_use_tls tls_skip_verify",
    int: "output_max_size success_before_passing failures_before_critical",
    strings: "args",
  },
  { header: mapOf(STRINGS) },
  {
    serviceid: "service_id",
    scriptargs: "args",
    dockercontainerid: "docker_container_id",
    tlsskipverify: "tls_skip_verify",
    deregistercriticalserviceafter: "deregister_critical_service_after",
  },
);

const check: SettingKind = object(() => CHECK);
const service: SettingKind = object(() => SERVICE);
const meshGateway: SettingKind = object(() => keys({ string: "mode" }));
const exposePath: SettingKind = object(() =>
  keys({ string: "path protocol", int: "listener_port local_path_port" }),
);
const expose: SettingKind = object(() =>
  keys({ bool: "checks", int: "port" }, { paths: listOf(exposePath) }),
);
const upstream: SettingKind = object(() =>
  keys(
    {
      string:
        "destination_type destination_namespace destination_name datacenter local_bind_address",
      int: "local_bind_port",
    },
    { config: OPAQUE_MAP, mesh_gateway: meshGateway },
  ),
);
const proxy: SettingKind = object(() =>
  keys(
    {
      string: "destination_service_name destination_service_id local_service_address",
      int: "local_service_port",
    },
    { config: OPAQUE_MAP, upstreams: listOf(upstream), mesh_gateway: meshGateway, expose },
  ),
);

/** Schema of a Consul service definition. */
export const SERVICE: KeySchema = keys(
  {
    string: "kind id name address token",
    int: "port",
    bool: "enable_tag_override",
    strings: "tags",
    stringMap: "meta",
  },
  {
    check,
    checks: listOf(check),
    tagged_addresses: mapOf(object(() => keys({ string: "address", int: "port" }))),
    weights: object(() => keys({ int: "passing warning" })),
    proxy,
    connect: object(() => keys({ bool: "native" }, { sidecar_service: service })),
  },
);
