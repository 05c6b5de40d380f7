import {
  createKeySchema,
  type KeySchema,
  listKind,
  mapKind,
  OPAQUE_MAP_KIND,
  objectKind,
  type SettingKind,
  STRING_LIST_KIND,
} from "./kinds.ts";

/** Schema of a Consul check definition. The aliases come from older Consul releases. */
export const CHECK_SCHEMA: KeySchema = createKeySchema(
  {
    string: `id name notes service_id token status http method body tcp interval docker_container_id shell grpc
      alias_node alias_service timeout ttl deregister_critical_service_after tls_server_name udp h2ping`,
    unsupported: "os_service namespace partition",
    bool: "grpc_use_tls tls_skip_verify disable_redirects tcp_use_tls h2ping_use_tls",
    int: "output_max_size success_before_passing failures_before_warning failures_before_critical",
    strings: "args",
  },
  { header: mapKind(STRING_LIST_KIND) },
  {
    serviceid: "service_id",
    scriptargs: "args",
    dockercontainerid: "docker_container_id",
    tlsskipverify: "tls_skip_verify",
    deregistercriticalserviceafter: "deregister_critical_service_after",
  },
);

const check: SettingKind = objectKind(() => CHECK_SCHEMA);
const service: SettingKind = objectKind(() => SERVICE_SCHEMA);
const meshGateway: SettingKind = objectKind(() => createKeySchema({ string: "mode" }));
const exposePath: SettingKind = objectKind(() =>
  createKeySchema({ string: "path protocol", int: "listener_port local_path_port" }),
);
const expose: SettingKind = objectKind(() =>
  createKeySchema({ bool: "checks", int: "port" }, { paths: listKind(exposePath) }),
);
const upstream: SettingKind = objectKind(() =>
  createKeySchema(
    {
      string:
        "destination_type destination_namespace destination_name datacenter local_bind_address",
      int: "local_bind_port",
      unsupported:
        "destination_partition destination_peer local_bind_socket_path local_bind_socket_mode",
    },
    { config: OPAQUE_MAP_KIND, mesh_gateway: meshGateway },
  ),
);
const proxy: SettingKind = objectKind(() =>
  createKeySchema(
    {
      string: "destination_service_name destination_service_id local_service_address",
      int: "local_service_port",
      unsupported: "mode transparent_proxy local_service_socket_path mutual_tls_mode access_logs",
    },
    { config: OPAQUE_MAP_KIND, upstreams: listKind(upstream), mesh_gateway: meshGateway, expose },
  ),
);

/** Schema of a Consul service definition. */
export const SERVICE_SCHEMA: KeySchema = createKeySchema(
  {
    string: "kind id name address token socket_path",
    unsupported: "namespace partition locality ports",
    int: "port",
    bool: "enable_tag_override",
    strings: "tags",
    stringMap: "meta",
  },
  {
    check,
    checks: listKind(check),
    tagged_addresses: mapKind(
      objectKind(() => createKeySchema({ string: "address", int: "port" })),
    ),
    ports: listKind(
      objectKind(() => createKeySchema({ string: "name", int: "port", bool: "default" })),
    ),
    weights: objectKind(() => createKeySchema({ int: "passing warning" })),
    proxy,
    connect: objectKind(() => createKeySchema({ bool: "native" }, { sidecar_service: service })),
  },
);
