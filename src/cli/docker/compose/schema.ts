import { parsePublishFlag } from "../spec/ports.ts";
import {
  booleanValue,
  bytes,
  command,
  decimal,
  duration,
  integer,
  list,
  mapping,
  oneOf,
  oneOrMany,
  pairs,
  parseWith,
  permissions,
  type ReadBy,
  type Reader,
  shortOrLong,
  struct,
  text,
} from "./readers.ts";
import { type ComposeValue, createComposeError } from "./values.ts";
import { parseShortVolume } from "./volumes.ts";

/** Accepts and ignores a key that has no equivalent in the cluster. */
const unused: Reader<true> = () => true;

/** Returns a reader that rejects an unsupported key and suggests an alternative. */
function unsupported(advice: string): Reader<never> {
  return ({ at }: ComposeValue) => {
    throw createComposeError(at, `not supported in a stack: ${advice}`);
  };
}

const LIMITS = unsupported("set limits with deploy.resources");

const port = struct({
  target: integer,
  published: integer,
  protocol: oneOf("tcp", "udp", "sctp"),
  mode: oneOf("ingress", "host"),
  name: text,
  app_protocol: text,
});
export type ComposePort = ReadBy<typeof port>;

/** Reads a list of ports. The short syntax can expand to a range. */
const ports: Reader<readonly ComposePort[]> = (value) =>
  list(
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

const volume = struct({
  type: oneOf("volume", "bind", "tmpfs"),
  source: text,
  target: text,
  read_only: booleanValue,
  consistency: text,
  bind: struct({ propagation: text, create_host_path: booleanValue }),
  volume: struct({ nocopy: booleanValue }),
  tmpfs: struct({ size: bytes, mode: permissions }),
});

const file = struct({ source: text, target: text, uid: text, gid: text, mode: permissions });

const attachment = struct({ aliases: list(text), ipv4_address: unused, ipv6_address: unused });

/** Reads a list of network names, or a mapping from network names to attachment options. */
const attachments: Reader<Readonly<Record<string, ReadBy<typeof attachment>>>> = (value) =>
  value.kind === "list"
    ? Object.fromEntries(value.items.map((item) => [text(item), {}]))
    : mapping(attachment)(value);

const limit: Reader<{ readonly soft: number; readonly hard: number }> = (value) => {
  if (value.kind === "text") return { soft: integer(value), hard: integer(value) };
  const { soft, hard = soft } = struct({ soft: integer, hard: integer })(value);
  if (soft === undefined || hard === undefined)
    throw createComposeError(value.at, "must be a number, or have soft and hard");
  return { soft, hard };
};

const update = struct({
  parallelism: integer,
  delay: duration,
  failure_action: oneOf("pause", "continue", "rollback"),
  monitor: duration,
  max_failure_ratio: decimal,
  order: oneOf("stop-first", "start-first"),
});

const amounts = { cpus: decimal, memory: bytes } as const;
const generic = struct({ discrete_resource_spec: struct({ kind: text, value: integer }) });

const deploy = struct({
  mode: oneOf("replicated", "global", "replicated-job", "global-job"),
  replicas: integer,
  labels: pairs(),
  endpoint_mode: oneOf("vip", "dnsrr"),
  placement: struct({
    constraints: list(text),
    preferences: list(struct({ spread: text })),
    max_replicas_per_node: integer,
  }),
  resources: struct({
    limits: struct({ ...amounts, pids: integer }),
    reservations: struct({ ...amounts, generic_resources: list(generic) }),
  }),
  restart_policy: struct({
    condition: oneOf("none", "on-failure", "any"),
    delay: duration,
    max_attempts: integer,
    window: duration,
  }),
  update_config: update,
  rollback_config: update,
});

const shellTest: Reader<readonly string[]> = (value) =>
  value.kind === "text" ? ["CMD-SHELL", text(value)] : list(text)(value);

const service = struct({
  image: text,
  command,
  entrypoint: command,
  environment: pairs(),
  env_file: oneOrMany(
    shortOrLong<{ readonly path?: string; readonly required?: boolean }>(
      (value) => ({ path: text(value) }),
      struct({ path: text, required: booleanValue }),
    ),
  ),
  hostname: text,
  user: text,
  working_dir: text,
  init: booleanValue,
  read_only: booleanValue,
  stdin_open: booleanValue,
  tty: booleanValue,
  tmpfs: oneOrMany(text),
  stop_signal: text,
  stop_grace_period: duration,
  labels: pairs(),
  deploy,
  extra_hosts: pairs(":"),
  dns: oneOrMany(text),
  dns_search: oneOrMany(text),
  networks: attachments,
  ports,
  cap_add: list(text),
  cap_drop: list(text),
  sysctls: pairs(),
  ulimits: mapping(limit),
  logging: struct({ driver: text, options: pairs() }),
  healthcheck: struct({
    test: shellTest,
    interval: duration,
    timeout: duration,
    start_period: duration,
    retries: integer,
    disable: booleanValue,
  }),
  volumes: list(shortOrLong(parseWith(parseShortVolume), volume)),
  secrets: list(shortOrLong((value) => ({ source: text(value) }), file)),
  configs: list(shortOrLong((value) => ({ source: text(value) }), file)),
  restart: text,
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
  isolation: text,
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
  struct({ name: text }),
);
const shared = {
  name: text,
  external,
  labels: pairs(),
  driver: text,
  driver_opts: pairs(),
} as const;

const network = struct({
  ...shared,
  attachable: booleanValue,
  internal: booleanValue,
  enable_ipv6: booleanValue,
  ipam: struct({
    driver: text,
    config: list(struct({ subnet: text, gateway: text, ip_range: text })),
    options: pairs(),
  }),
});
const fileSource = struct({
  ...shared,
  file: text,
  environment: text,
  content: text,
  template_driver: text,
});

/** Schema of a version 3 Compose file. */
export const composeFile = struct({
  version: parseWith((input) => {
    if (!/^3(\.\d+)?$/.test(input))
      throw new Error(`stacks require Compose file version 3, not ${input}`);
    return input;
  }),
  name: text,
  services: mapping(service),
  networks: mapping(network),
  volumes: mapping(struct(shared)),
  secrets: mapping(fileSource),
  configs: mapping(fileSource),
});

export type Compose = ReadBy<typeof composeFile>;
export type ComposeService = ReadBy<typeof service>;
export type ComposeVolume = ReadBy<typeof volume>;
export type ComposeNetwork = ReadBy<typeof network>;
export type ComposeFile = ReadBy<typeof fileSource>;
export type ComposeUpdate = ReadBy<typeof update>;

/** Service keys that are accepted but ignored in a stack. */
export const IGNORED_SERVICE_KEYS = [
  ..."build cgroup_parent container_name devices domainname expose external_links ipc links mac_address network_mode pid".split(
    " ",
  ),
  ..."privileged security_opt shm_size userns_mode".split(" "),
] as readonly (keyof ComposeService)[];
