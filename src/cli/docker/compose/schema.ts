import { parsePublishFlag } from "../spec/ports.ts";
import {
  booleanValue,
  byteSizeValue,
  type ComposeReader,
  type ComposeReaderResult,
  commandValue,
  decimalValue,
  durationValue,
  fileModeValue,
  integerValue,
  keyValuePairs,
  listOf,
  mappingOf,
  oneOf,
  oneOrMany,
  parseWith,
  shortOrLong,
  stringValue,
  structOf,
} from "./readers.ts";
import { type ComposeValue, createComposeError } from "./values.ts";
import { parseShortVolume } from "./volumes.ts";

/** Accepts and ignores a key that has no equivalent in the cluster. */
const unused: ComposeReader<true> = () => true;

/** Returns a reader that rejects an unsupported key and suggests an alternative. */
function unsupported(advice: string): ComposeReader<never> {
  return ({ at }: ComposeValue) => {
    throw createComposeError(at, `not supported in a stack: ${advice}`);
  };
}

const LIMITS = unsupported("set limits with deploy.resources");

const port = structOf({
  target: integerValue,
  published: integerValue,
  protocol: oneOf("tcp", "udp", "sctp"),
  mode: oneOf("ingress", "host"),
  name: stringValue,
  app_protocol: stringValue,
});
export type ComposePort = ComposeReaderResult<typeof port>;

/** Reads a list of ports. The short syntax can expand to a range. */
const ports: ComposeReader<readonly ComposePort[]> = (value) =>
  listOf(
    shortOrLong<readonly ComposePort[]>(
      parseWith((input) =>
        parsePublishFlag(input).map(
          ({
            TargetPort: target = 0,
            PublishedPort: published,
            Protocol: protocol = "tcp",
            PublishMode: mode = "ingress",
          }) => ({
            target,
            ...(published === undefined ? {} : { published }),
            protocol,
            mode,
          }),
        ),
      ),
      (long) => {
        const read = port(long);
        if (read.target === undefined)
          throw createComposeError(long.at, "target, the port in the container, is missing");
        return [read];
      },
    ),
  )(value).flat();

const volume = structOf({
  type: oneOf("volume", "bind", "tmpfs"),
  source: stringValue,
  target: stringValue,
  read_only: booleanValue,
  consistency: stringValue,
  bind: structOf({ propagation: stringValue, create_host_path: booleanValue }),
  volume: structOf({ nocopy: booleanValue }),
  tmpfs: structOf({ size: byteSizeValue, mode: fileModeValue }),
});

const file = structOf({
  source: stringValue,
  target: stringValue,
  uid: stringValue,
  gid: stringValue,
  mode: fileModeValue,
});

const attachment = structOf({
  aliases: listOf(stringValue),
  ipv4_address: unused,
  ipv6_address: unused,
});

/** Reads a list of network names, or a mapping from network names to attachment options. */
const attachments: ComposeReader<
  Readonly<Record<string, ComposeReaderResult<typeof attachment>>>
> = (value) =>
  value.kind === "list"
    ? Object.fromEntries(value.items.map((item) => [stringValue(item), {}]))
    : mappingOf(attachment)(value);

const limit: ComposeReader<{ readonly soft: number; readonly hard: number }> = (value) => {
  if (value.kind === "text") return { soft: integerValue(value), hard: integerValue(value) };
  const { soft, hard = soft } = structOf({ soft: integerValue, hard: integerValue })(value);
  if (soft === undefined || hard === undefined)
    throw createComposeError(value.at, "must be a number, or have soft and hard");
  return { soft, hard };
};

const update = structOf({
  parallelism: integerValue,
  delay: durationValue,
  failure_action: oneOf("pause", "continue", "rollback"),
  monitor: durationValue,
  max_failure_ratio: decimalValue,
  order: oneOf("stop-first", "start-first"),
});

const amounts = { cpus: decimalValue, memory: byteSizeValue } as const;
const generic = structOf({
  discrete_resource_spec: structOf({ kind: stringValue, value: integerValue }),
});

const deploy = structOf({
  mode: oneOf("replicated", "global", "replicated-job", "global-job"),
  replicas: integerValue,
  labels: keyValuePairs(),
  endpoint_mode: oneOf("vip", "dnsrr"),
  placement: structOf({
    constraints: listOf(stringValue),
    preferences: listOf(structOf({ spread: stringValue })),
    max_replicas_per_node: integerValue,
  }),
  resources: structOf({
    limits: structOf({ ...amounts, pids: integerValue }),
    reservations: structOf({ ...amounts, generic_resources: listOf(generic) }),
  }),
  restart_policy: structOf({
    condition: oneOf("none", "on-failure", "any"),
    delay: durationValue,
    max_attempts: integerValue,
    window: durationValue,
  }),
  update_config: update,
  rollback_config: update,
});

const shellTest: ComposeReader<readonly string[]> = (value) =>
  value.kind === "text" ? ["CMD-SHELL", stringValue(value)] : listOf(stringValue)(value);

const service = structOf({
  image: stringValue,
  command: commandValue,
  entrypoint: commandValue,
  environment: keyValuePairs(),
  env_file: oneOrMany(
    shortOrLong<{ readonly path?: string; readonly required?: boolean }>(
      (value) => ({ path: stringValue(value) }),
      structOf({ path: stringValue, required: booleanValue }),
    ),
  ),
  hostname: stringValue,
  user: stringValue,
  working_dir: stringValue,
  init: booleanValue,
  read_only: booleanValue,
  stdin_open: booleanValue,
  tty: booleanValue,
  tmpfs: oneOrMany(stringValue),
  stop_signal: stringValue,
  stop_grace_period: durationValue,
  labels: keyValuePairs(),
  deploy,
  extra_hosts: keyValuePairs(":"),
  dns: oneOrMany(stringValue),
  dns_search: oneOrMany(stringValue),
  networks: attachments,
  ports,
  cap_add: listOf(stringValue),
  cap_drop: listOf(stringValue),
  sysctls: keyValuePairs(),
  ulimits: mappingOf(limit),
  logging: structOf({ driver: stringValue, options: keyValuePairs() }),
  healthcheck: structOf({
    test: shellTest,
    interval: durationValue,
    timeout: durationValue,
    start_period: durationValue,
    retries: integerValue,
    disable: booleanValue,
  }),
  volumes: listOf(shortOrLong(parseWith(parseShortVolume), volume)),
  secrets: listOf(shortOrLong((value) => ({ source: stringValue(value) }), file)),
  configs: listOf(shortOrLong((value) => ({ source: stringValue(value) }), file)),
  restart: stringValue,
  depends_on: unused,
  // These keys are used only by other Compose tools.
  build: unused,
  cgroup_parent: unused,
  container_name: unused,
  devices: unused,
  domainname: unused,
  expose: unused,
  external_links: unused,
  ipc: unused,
  isolation: stringValue,
  links: unused,
  mac_address: unused,
  network_mode: unused,
  pid: unused,
  privileged: unused,
  security_opt: unused,
  shm_size: unused,
  userns_mode: unused,
  cpu_quota: LIMITS,
  cpu_shares: LIMITS,
  cpuset: LIMITS,
  cpus: LIMITS,
  mem_limit: LIMITS,
  mem_reservation: LIMITS,
  memswap_limit: LIMITS,
  extends: unsupported("pass multiple files with -c, or use YAML anchors"),
  volume_driver: unsupported("set the driver of a volume under volumes, at the top of the file"),
  volumes_from: unsupported(
    "name a volume under volumes, at the top of the file, and use it in both services",
  ),
  credential_spec: unsupported("it applies only to Windows"),
});

/** Reads `external: true`, or the legacy form with a nested `name`. */
const external = shortOrLong<{ readonly name?: string } | boolean>(
  booleanValue,
  structOf({ name: stringValue }),
);
const shared = {
  name: stringValue,
  external,
  labels: keyValuePairs(),
  driver: stringValue,
  driver_opts: keyValuePairs(),
} as const;

const network = structOf({
  ...shared,
  attachable: booleanValue,
  internal: booleanValue,
  enable_ipv6: booleanValue,
  ipam: structOf({
    driver: stringValue,
    config: listOf(structOf({ subnet: stringValue, gateway: stringValue, ip_range: stringValue })),
    options: keyValuePairs(),
  }),
});
const fileSource = structOf({
  ...shared,
  file: stringValue,
  environment: stringValue,
  content: stringValue,
  template_driver: stringValue,
});

/** Schema of a version 3 Compose file. */
export const composeFileSchema = structOf({
  version: parseWith((input) => {
    if (!/^3(\.\d+)?$/.test(input))
      throw new Error(`stacks require Compose file version 3, not ${input}`);
    return input;
  }),
  name: stringValue,
  services: mappingOf(service),
  networks: mappingOf(network),
  volumes: mappingOf(structOf(shared)),
  secrets: mappingOf(fileSource),
  configs: mappingOf(fileSource),
});

export type ComposeDocument = ComposeReaderResult<typeof composeFileSchema>;
export type ComposeService = ComposeReaderResult<typeof service>;
export type ComposeVolume = ComposeReaderResult<typeof volume>;
export type ComposeNetwork = ComposeReaderResult<typeof network>;
export type ComposeFileSource = ComposeReaderResult<typeof fileSource>;
export type ComposeUpdateConfig = ComposeReaderResult<typeof update>;

/** Service keys that are accepted but ignored in a stack. */
export const IGNORED_SERVICE_KEYS = [
  ..."build cgroup_parent container_name devices domainname expose external_links ipc links mac_address network_mode pid".split(
    " ",
  ),
  ..."privileged security_opt shm_size userns_mode".split(" "),
] as readonly (keyof ComposeService)[];
