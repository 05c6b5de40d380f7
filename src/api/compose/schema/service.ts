import { buildSchema } from "./build.ts";
import { deploySchema, GPU_ADVICE } from "./deploy.ts";
import { mountValue } from "./mounts.ts";
import { portList } from "./ports.ts";
import {
  composeOnly,
  ignored,
  listOf,
  mappingOrList,
  oneOrMany,
  type ReaderResult,
  refused,
  shortOrLong,
  structOf,
  withRequired,
  withShorthand,
} from "./readers.ts";
import {
  booleanValue,
  byteSizeValue,
  commandValue,
  countValue,
  decimalValue,
  durationValue,
  fileModeValue,
  integerValue,
  keyValuePairs,
  labelsValue,
  oneOf,
  parseWith,
  pathValue,
  stringList,
  stringValue,
} from "./scalars.ts";
import {
  deviceValue,
  extraHostsValue,
  pullPolicyValue,
  restartValue,
  ulimitsValue,
} from "./service-values.ts";

const ASSIGNED_ADDRESS = ignored("the cluster assigns addresses; connect by service name instead");
const CPU_LIMIT = refused("limit CPU time with cpus");
const HOOK_OPTION = refused("hooks run with the user, directory and environment of the container");

const fileReference = withShorthand(
  "source",
  withRequired(
    "source",
    structOf({
      source: stringValue,
      target: stringValue,
      uid: stringValue,
      gid: stringValue,
      mode: fileModeValue,
    }),
  ),
);
export type ComposeFileReference = ReaderResult<typeof fileReference>;

const envFile = withShorthand(
  "path",
  withRequired("path", structOf({ path: pathValue, required: booleanValue, format: oneOf("raw") })),
);

const networkAttachment = structOf({
  aliases: stringList,
  driver_opts: labelsValue,
  ipv4_address: ASSIGNED_ADDRESS,
  ipv6_address: ASSIGNED_ADDRESS,
  link_local_ips: ASSIGNED_ADDRESS,
  mac_address: ASSIGNED_ADDRESS,
  interface_name: ignored("the engine names the interfaces"),
  priority: ignored("networks are attached in the order of their names"),
  gw_priority: ignored("the engine chooses the default gateway"),
});

const dependency = structOf({
  condition: oneOf("service_started", "service_healthy", "service_completed_successfully"),
  required: booleanValue,
  restart: ignored("a service is not restarted when its dependency is updated"),
});

const healthcheck = structOf({
  test: shortOrLong(
    parseWith((text) => ["CMD-SHELL", text]),
    stringList,
  ),
  interval: durationValue,
  timeout: durationValue,
  start_period: durationValue,
  start_interval: durationValue,
  retries: countValue,
  disable: booleanValue,
});

const hook = withRequired(
  "command",
  structOf({
    command: commandValue,
    user: HOOK_OPTION,
    privileged: HOOK_OPTION,
    working_dir: HOOK_OPTION,
    environment: HOOK_OPTION,
  }),
);

const initContainer = structOf({
  command: commandValue,
  image: stringValue,
  user: stringValue,
  privileged: booleanValue,
  working_dir: stringValue,
  environment: labelsValue,
  per_replica: booleanValue,
});

/** Every service key of the Compose Specification and of docker stack's schema 3.13. */
export const SERVICE_FIELDS = {
  // Image settings.
  image: stringValue,
  build: composeOnly(buildSchema),
  platform: stringValue,
  pull_policy: pullPolicyValue,
  pull_refresh_after: ignored("tags are resolved on every deployment"),

  // Process settings.
  command: commandValue,
  entrypoint: commandValue,
  environment: keyValuePairs,
  env_file: oneOrMany(envFile),
  working_dir: stringValue,
  user: stringValue,
  group_add: stringList,
  init: booleanValue,
  stdin_open: booleanValue,
  tty: booleanValue,
  labels: labelsValue,
  label_file: oneOrMany(pathValue),
  annotations: ignored("use labels"),
  logging: structOf({ driver: stringValue, options: labelsValue }),
  attach: booleanValue,

  // Lifecycle settings.
  extends: withShorthand(
    "service",
    withRequired("service", structOf({ service: stringValue, file: pathValue })),
  ),
  profiles: stringList,
  deploy: deploySchema,
  scale: countValue,
  restart: restartValue,
  depends_on: mappingOrList(dependency),
  healthcheck,
  stop_signal: stringValue,
  stop_grace_period: durationValue,
  pre_start: listOf(initContainer),
  post_start: listOf(hook),
  pre_stop: listOf(hook),
  develop: ignored("files are not watched"),
  models: ignored("Docker Model Runner is not available in a cluster"),
  provider: refused("provider plugins are not available in a cluster"),

  // Networking.
  networks: mappingOrList(networkAttachment),
  network_mode: stringValue,
  ports: portList,
  hostname: stringValue,
  container_name: composeOnly(stringValue),
  links: composeOnly(stringList),
  extra_hosts: extraHostsValue,
  dns: oneOrMany(stringValue),
  dns_search: oneOrMany(stringValue),
  dns_opt: stringList,
  domainname: ignored("include the domain in hostname"),
  expose: ignored("all ports are reachable from the service's networks"),
  external_links: ignored("attach both services to an external network"),
  mac_address: ASSIGNED_ADDRESS,

  // Storage.
  volumes: listOf(mountValue),
  volumes_from: stringList,
  tmpfs: oneOrMany(stringValue),
  secrets: listOf(fileReference),
  configs: listOf(fileReference),
  read_only: booleanValue,
  use_api_socket: booleanValue,
  volume_driver: refused("set the driver under the top-level key volumes"),
  storage_opt: refused("the size of a container's file system cannot be limited"),

  // Resources.
  cpus: decimalValue,
  cpu_quota: integerValue,
  cpu_period: countValue,
  cpu_shares: countValue,
  cpuset: stringValue,
  cpu_count: CPU_LIMIT,
  cpu_percent: CPU_LIMIT,
  cpu_rt_period: CPU_LIMIT,
  cpu_rt_runtime: CPU_LIMIT,
  mem_limit: byteSizeValue,
  mem_reservation: byteSizeValue,
  memswap_limit: byteSizeValue,
  mem_swappiness: integerValue,
  pids_limit: integerValue,
  shm_size: composeOnly(byteSizeValue),
  ulimits: ulimitsValue,
  oom_score_adj: integerValue,
  oom_kill_disable: ignored("lower oom_score_adj instead"),
  blkio_config: refused("disk I/O cannot be limited"),
  cgroup_parent: composeOnly(refused("set limits under deploy.resources")),
  gpus: ignored(GPU_ADVICE),

  // Isolation.
  cap_add: stringList,
  cap_drop: stringList,
  sysctls: labelsValue,
  security_opt: stringList,
  isolation: stringValue,
  runtime: stringValue,
  privileged: composeOnly(booleanValue),
  devices: composeOnly(listOf(deviceValue)),
  pid: composeOnly(stringValue),
  ipc: composeOnly(stringValue),
  cgroup: oneOf("host", "private"),
  cgroupns_mode: ignored("the engine chooses the cgroup namespace"),
  userns_mode: composeOnly(stringValue),
  uts: ignored("each task has its own host name; set hostname"),
  device_cgroup_rules: ignored("list the devices under devices"),
  credential_spec: ignored("it applies only to Windows"),
} as const;

export const serviceSchema = structOf(SERVICE_FIELDS);
export type ComposeService = ReaderResult<typeof serviceSchema>;
