import {
  type ConfigObjectSchema,
  createConfigObjectSchema,
  createListSettingKind,
  createMapSettingKind,
  createObjectSettingKind,
  OPAQUE_MAP_SETTING_KIND,
  type SettingKind,
  STRING_LIST_SETTING_KIND,
} from "./kinds.ts";

/** Schema of a Consul check definition. The aliases come from older Consul releases. */
export const CHECK_SCHEMA: ConfigObjectSchema = createConfigObjectSchema(
  {
    string: `id name notes service_id token status http method body tcp interval docker_container_id shell grpc
      alias_node alias_service timeout ttl deregister_critical_service_after tls_server_name udp h2ping`,
    unsupported: "os_service namespace partition",
    bool: "grpc_use_tls tls_skip_verify disable_redirects tcp_use_tls h2ping_use_tls",
    int: "output_max_size success_before_passing failures_before_warning failures_before_critical",
    strings: "args",
  },
  { header: createMapSettingKind(STRING_LIST_SETTING_KIND) },
  {
    serviceid: "service_id",
    scriptargs: "args",
    dockercontainerid: "docker_container_id",
    tlsskipverify: "tls_skip_verify",
    deregistercriticalserviceafter: "deregister_critical_service_after",
  },
);

const check: SettingKind = createObjectSettingKind(() => CHECK_SCHEMA);
const service: SettingKind = createObjectSettingKind(() => SERVICE_SCHEMA);
const meshGateway: SettingKind = createObjectSettingKind(() =>
  createConfigObjectSchema({ string: "mode" }),
);
const exposePath: SettingKind = createObjectSettingKind(() =>
  createConfigObjectSchema({ string: "path protocol", int: "listener_port local_path_port" }),
);
const expose: SettingKind = createObjectSettingKind(() =>
  createConfigObjectSchema(
    { bool: "checks", int: "port" },
    { paths: createListSettingKind(exposePath) },
  ),
);
const upstream: SettingKind = createObjectSettingKind(() =>
  createConfigObjectSchema(
    {
      string:
        "destination_type destination_namespace destination_name datacenter local_bind_address",
      int: "local_bind_port",
      unsupported:
        "destination_partition destination_peer local_bind_socket_path local_bind_socket_mode",
    },
    { config: OPAQUE_MAP_SETTING_KIND, mesh_gateway: meshGateway },
  ),
);
const proxy: SettingKind = createObjectSettingKind(() =>
  createConfigObjectSchema(
    {
      string: "destination_service_name destination_service_id local_service_address",
      int: "local_service_port",
      unsupported: "mode transparent_proxy local_service_socket_path mutual_tls_mode access_logs",
    },
    {
      config: OPAQUE_MAP_SETTING_KIND,
      upstreams: createListSettingKind(upstream),
      mesh_gateway: meshGateway,
      expose,
    },
  ),
);

/** Schema of a Consul service definition. */
export const SERVICE_SCHEMA: ConfigObjectSchema = createConfigObjectSchema(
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
    checks: createListSettingKind(check),
    tagged_addresses: createMapSettingKind(
      createObjectSettingKind(() => createConfigObjectSchema({ string: "address", int: "port" })),
    ),
    ports: createListSettingKind(
      createObjectSettingKind(() =>
        createConfigObjectSchema({ string: "name", int: "port", bool: "default" }),
      ),
    ),
    weights: createObjectSettingKind(() => createConfigObjectSchema({ int: "passing warning" })),
    proxy,
    connect: createObjectSettingKind(() =>
      createConfigObjectSchema({ bool: "native" }, { sidecar_service: service }),
    ),
  },
);
