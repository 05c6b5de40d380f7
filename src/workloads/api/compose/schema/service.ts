import {
  declareComposeOnlyKey,
  declareIgnoredKey,
  declareInertKey,
  declareRejectedKey,
  listOf,
  mappingOrList,
  oneOrMany,
  shortOrLongSyntax,
  structOf,
  withRequiredKey,
  withShorthand,
  type YamlDecoderResult,
} from "./decoders.ts";
import { deploySchema, GPU_RESERVATION_HINT } from "./deploy.ts";
import { mountDecoder } from "./mounts.ts";
import { portListDecoder } from "./ports.ts";
import {
  booleanDecoder,
  byteSizeDecoder,
  commandDecoder,
  createScalarDecoder,
  decimalDecoder,
  durationDecoder,
  fileModeDecoder,
  hostPathDecoder,
  integerDecoder,
  keyValuePairsDecoder,
  labelsDecoder,
  nonNegativeIntegerDecoder,
  oneOf,
  stringDecoder,
  stringListDecoder,
} from "./scalars.ts";
import {
  deviceDecoder,
  exposedPortDecoder,
  extraHostsDecoder,
  pullPolicyDecoder,
  restartPolicyDecoder,
  ulimitsDecoder,
} from "./service-values.ts";

const ASSIGNED_ADDRESS = declareIgnoredKey(
  "the cluster assigns addresses; connect by service name instead",
);
const CPU_LIMIT = declareRejectedKey("limit CPU time with cpus");
const HOOK_OPTION = declareRejectedKey(
  "hooks run with the user, directory and environment of the container",
);

const NOT_PASSED = "build the image with docker build to use it";

/**
 * Reads a build context, which is a local directory or a URL. A directory is made absolute, and a
 * URL is left for the builder to fetch.
 */
const contextValue = createScalarDecoder((text, { resolvePath }) =>
  /^([a-z-]+:\/\/|git@|github\.com\/)/.test(text) ? text : resolvePath(text),
);

const secret = withRequiredKey(
  "source",
  structOf({
    source: stringDecoder,
    target: stringDecoder,
    uid: declareIgnoredKey("set it with RUN --mount in the Dockerfile"),
    gid: declareIgnoredKey("set it with RUN --mount in the Dockerfile"),
    mode: declareRejectedKey("set it with RUN --mount in the Dockerfile"),
  }),
);

/** Schema of a service's `build` section. */
const composeBuildSchema = withShorthand(
  "context",
  structOf({
    context: contextValue,
    dockerfile: stringDecoder,
    dockerfile_inline: stringDecoder,
    args: keyValuePairsDecoder,
    labels: labelsDecoder,
    target: stringDecoder,
    tags: stringListDecoder,
    network: stringDecoder,
    pull: booleanDecoder,
    no_cache: booleanDecoder,
    cache_from: stringListDecoder,
    cache_to: stringListDecoder,
    platforms: stringListDecoder,
    shm_size: byteSizeDecoder,
    extra_hosts: extraHostsDecoder,
    ulimits: ulimitsDecoder,
    isolation: stringDecoder,
    ssh: keyValuePairsDecoder,
    secrets: listOf(withShorthand("source", secret)),
    additional_contexts: declareRejectedKey(NOT_PASSED),
    no_cache_filter: declareIgnoredKey(NOT_PASSED),
    entitlements: declareIgnoredKey(NOT_PASSED),
    privileged: declareIgnoredKey(NOT_PASSED),
    provenance: declareIgnoredKey(NOT_PASSED),
    sbom: declareIgnoredKey(NOT_PASSED),
  }),
);

const fileReference = withShorthand(
  "source",
  withRequiredKey(
    "source",
    structOf({
      source: stringDecoder,
      target: stringDecoder,
      uid: stringDecoder,
      gid: stringDecoder,
      mode: fileModeDecoder,
    }),
  ),
);
export type ComposeFileReference = YamlDecoderResult<typeof fileReference>;

const envFile = withShorthand(
  "path",
  withRequiredKey(
    "path",
    structOf({ path: hostPathDecoder, required: booleanDecoder, format: oneOf("raw") }),
  ),
);

const networkAttachment = structOf({
  aliases: stringListDecoder,
  driver_opts: labelsDecoder,
  ipv4_address: ASSIGNED_ADDRESS,
  ipv6_address: ASSIGNED_ADDRESS,
  link_local_ips: ASSIGNED_ADDRESS,
  mac_address: ASSIGNED_ADDRESS,
  interface_name: declareIgnoredKey("the engine names the interfaces"),
  priority: declareIgnoredKey("networks are attached in the order of their names"),
  gw_priority: declareIgnoredKey("the engine chooses the default gateway"),
});

const dependency = structOf({
  condition: oneOf("service_started", "service_healthy", "service_completed_successfully"),
  required: booleanDecoder,
  restart: declareComposeOnlyKey(booleanDecoder),
});

const healthcheck = structOf({
  test: shortOrLongSyntax(
    createScalarDecoder((text) => ["CMD-SHELL", text]),
    stringListDecoder,
  ),
  interval: durationDecoder,
  timeout: durationDecoder,
  start_period: durationDecoder,
  start_interval: durationDecoder,
  retries: nonNegativeIntegerDecoder,
  disable: booleanDecoder,
});

const hook = withRequiredKey(
  "command",
  structOf({
    command: commandDecoder,
    user: HOOK_OPTION,
    privileged: HOOK_OPTION,
    working_dir: HOOK_OPTION,
    environment: HOOK_OPTION,
  }),
);

const initContainer = structOf({
  command: commandDecoder,
  image: stringDecoder,
  user: stringDecoder,
  privileged: booleanDecoder,
  working_dir: stringDecoder,
  environment: labelsDecoder,
  per_replica: booleanDecoder,
});

/** Every service key of the Compose Specification and of docker stack's schema 3.13. */
export const SERVICE_FIELDS = {
  // Image settings.
  image: stringDecoder,
  build: declareComposeOnlyKey(composeBuildSchema),
  platform: stringDecoder,
  pull_policy: pullPolicyDecoder,
  pull_refresh_after: declareIgnoredKey("tags are resolved on every deployment"),

  // Process settings.
  command: commandDecoder,
  entrypoint: commandDecoder,
  environment: keyValuePairsDecoder,
  env_file: oneOrMany(envFile),
  working_dir: stringDecoder,
  user: stringDecoder,
  group_add: stringListDecoder,
  init: booleanDecoder,
  stdin_open: booleanDecoder,
  tty: booleanDecoder,
  labels: labelsDecoder,
  label_file: oneOrMany(hostPathDecoder),
  annotations: declareIgnoredKey("use labels"),
  logging: structOf({ driver: stringDecoder, options: labelsDecoder }),
  attach: booleanDecoder,

  // Lifecycle settings.
  extends: withShorthand(
    "service",
    withRequiredKey("service", structOf({ service: stringDecoder, file: hostPathDecoder })),
  ),
  profiles: stringListDecoder,
  deploy: deploySchema,
  scale: nonNegativeIntegerDecoder,
  restart: restartPolicyDecoder,
  depends_on: mappingOrList(dependency),
  healthcheck,
  stop_signal: stringDecoder,
  stop_grace_period: durationDecoder,
  pre_start: listOf(initContainer),
  post_start: listOf(hook),
  pre_stop: listOf(hook),
  develop: declareInertKey("only the watch command reads it"),
  models: declareIgnoredKey("Docker Model Runner is not available in a cluster"),
  provider: declareRejectedKey("provider plugins are not available in a cluster"),

  // Networking.
  networks: mappingOrList(networkAttachment),
  network_mode: stringDecoder,
  ports: portListDecoder,
  hostname: stringDecoder,
  container_name: declareComposeOnlyKey(stringDecoder),
  links: declareComposeOnlyKey(stringListDecoder),
  extra_hosts: extraHostsDecoder,
  dns: oneOrMany(stringDecoder),
  dns_search: oneOrMany(stringDecoder),
  dns_opt: stringListDecoder,
  domainname: declareIgnoredKey("include the domain in hostname"),
  expose: listOf(exposedPortDecoder),
  external_links: declareIgnoredKey("attach both services to an external network"),
  mac_address: ASSIGNED_ADDRESS,

  // Storage.
  volumes: listOf(mountDecoder),
  volumes_from: stringListDecoder,
  tmpfs: oneOrMany(stringDecoder),
  secrets: listOf(fileReference),
  configs: listOf(fileReference),
  read_only: booleanDecoder,
  use_api_socket: booleanDecoder,
  volume_driver: declareRejectedKey("set the driver under the top-level key volumes"),
  storage_opt: declareRejectedKey("the size of a container's file system cannot be limited"),

  // Resources.
  cpus: decimalDecoder,
  cpu_quota: integerDecoder,
  cpu_period: nonNegativeIntegerDecoder,
  cpu_shares: nonNegativeIntegerDecoder,
  cpuset: stringDecoder,
  cpu_count: CPU_LIMIT,
  cpu_percent: CPU_LIMIT,
  cpu_rt_period: CPU_LIMIT,
  cpu_rt_runtime: CPU_LIMIT,
  mem_limit: byteSizeDecoder,
  mem_reservation: byteSizeDecoder,
  memswap_limit: byteSizeDecoder,
  mem_swappiness: integerDecoder,
  pids_limit: integerDecoder,
  shm_size: declareComposeOnlyKey(byteSizeDecoder),
  ulimits: ulimitsDecoder,
  oom_score_adj: integerDecoder,
  oom_kill_disable: declareIgnoredKey("lower oom_score_adj instead"),
  blkio_config: declareRejectedKey("disk I/O cannot be limited"),
  cgroup_parent: declareComposeOnlyKey(declareRejectedKey("set limits under deploy.resources")),
  gpus: declareIgnoredKey(GPU_RESERVATION_HINT),

  // Isolation.
  cap_add: stringListDecoder,
  cap_drop: stringListDecoder,
  sysctls: labelsDecoder,
  security_opt: stringListDecoder,
  isolation: stringDecoder,
  runtime: stringDecoder,
  privileged: declareComposeOnlyKey(booleanDecoder),
  devices: declareComposeOnlyKey(listOf(deviceDecoder)),
  pid: declareComposeOnlyKey(stringDecoder),
  ipc: declareComposeOnlyKey(stringDecoder),
  cgroup: oneOf("host", "private"),
  cgroupns_mode: declareIgnoredKey("the engine chooses the cgroup namespace"),
  userns_mode: declareComposeOnlyKey(stringDecoder),
  uts: declareIgnoredKey("each task has its own host name; set hostname"),
  device_cgroup_rules: declareIgnoredKey("list the devices under devices"),
  credential_spec: declareIgnoredKey("it applies only to Windows"),
} as const;

export const serviceSchema = structOf(SERVICE_FIELDS);
export type ComposeService = YamlDecoderResult<typeof serviceSchema>;
