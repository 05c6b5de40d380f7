import { capitalize } from "../../../cli/docker/display.ts";
import type { DockerFlag } from "../../../cli/docker/flags.ts";

type Row = readonly [
  name: string,
  kind: DockerFlag["kind"],
  help: string,
  more?: Partial<DockerFlag>,
];

function toFlags(rows: readonly Row[]): readonly DockerFlag[] {
  return rows.map(([name, kind, help, overrides = {}]) => ({ name, kind, help, ...overrides }));
}

/** Flags shared by `service create` and `service update`. */
const COMMON = toFlags([
  [
    "detach",
    "bool",
    "Exit immediately instead of waiting for the service to converge",
    { short: "d" },
  ],
  ["endpoint-mode", "string", "Endpoint mode (vip or dnsrr)"],
  [
    "entrypoint",
    "string",
    "Overwrite the default ENTRYPOINT of the image",
    { value: "command", mayBeEmpty: true },
  ],
  ["health-cmd", "string", "Command to run to check health", { mayBeEmpty: true }],
  ["health-interval", "duration", "Time between running the check (ms|s|m|h)"],
  ["health-retries", "int", "Consecutive failures needed to report unhealthy"],
  [
    "health-start-period",
    "duration",
    "Start period for the container to initialize before counting retries towards unstable (ms|s|m|h)",
  ],
  ["health-timeout", "duration", "Maximum time to allow one check to run (ms|s|m|h)"],
  ["hostname", "string", "Container hostname", { mayBeEmpty: true }],
  [
    "init",
    "bool",
    "Use an init inside each service container to forward signals and reap processes",
  ],
  ["isolation", "string", "Service container isolation mode", { mayBeEmpty: true }],
  ["limit-cpu", "string", "Limit CPUs", { value: "decimal" }],
  ["limit-memory", "string", "Limit Memory", { value: "bytes" }],
  ["limit-pids", "int", "Limit maximum number of processes (default 0 = unlimited)"],
  ["log-driver", "string", "Logging driver for service", { mayBeEmpty: true }],
  ["log-opt", "strings", "Logging driver options"],
  [
    "max-concurrent",
    "uint",
    "Number of job tasks to run concurrently (default equal to --replicas)",
  ],
  ["no-healthcheck", "bool", "Disable any container-specified HEALTHCHECK"],
  [
    "no-resolve-image",
    "bool",
    "Do not query the registry to resolve image digest and supported platforms",
  ],
  ["quiet", "bool", "Suppress progress output", { short: "q" }],
  ["read-only", "bool", "Mount the container's root filesystem as read only"],
  ["replicas", "uint", "Number of tasks"],
  ["replicas-max-per-node", "uint", "Maximum number of tasks per node (default 0 = unlimited)"],
  ["reserve-cpu", "string", "Reserve CPUs", { value: "decimal" }],
  ["reserve-memory", "string", "Reserve Memory", { value: "bytes" }],
  ["restart-condition", "string", 'Restart when condition is met ("none"|"on-failure"|"any")'],
  ["restart-delay", "duration", "Delay between restart attempts (ns|us|ms|s|m|h)"],
  ["restart-max-attempts", "uint", "Maximum number of restarts before giving up"],
  ["restart-window", "duration", "Window used to evaluate the restart policy (ns|us|ms|s|m|h)"],
  [
    "stop-grace-period",
    "duration",
    "Time to wait before force killing a container (ns|us|ms|s|m|h)",
  ],
  ["stop-signal", "string", "Signal to stop the container", { mayBeEmpty: true }],
  ["tty", "bool", "Allocate a pseudo-TTY", { short: "t" }],
  ["user", "string", "Username or UID (format: <name|uid>[:<group|gid>])", { short: "u" }],
  ["with-registry-auth", "bool", "Send registry authentication details to swarm agents"],
  ["workdir", "string", "Working directory inside the container", { short: "w", mayBeEmpty: true }],
  ...updateRows("update", "an update", '("pause"|"continue"|"rollback")'),
  ...updateRows("rollback", "a rollback", '("pause"|"continue")'),
]);

function updateRows(name: string, operation: string, actions: string): readonly Row[] {
  return [
    [`${name}-delay`, "duration", `Delay between the steps of ${operation} (ns|us|ms|s|m|h)`],
    [`${name}-failure-action`, "string", `Action on failure of ${operation} ${actions}`],
    [
      `${name}-max-failure-ratio`,
      "string",
      `Failure rate to tolerate during ${operation}`,
      { value: "float" },
    ],
    [
      `${name}-monitor`,
      "duration",
      `Duration after each step of ${operation} to monitor for failure (ns|us|ms|s|m|h)`,
    ],
    [`${name}-order`, "string", `Order of ${operation} ("start-first"|"stop-first")`],
    [
      `${name}-parallelism`,
      "uint",
      `Maximum number of tasks in a step of ${operation} (0: all at once)`,
    ],
  ];
}

/**
 * List-valued flags. For example, `service create` has `--env`, and `service update` has
 * `--env-add` and `--env-rm`.
 */
const LISTS: readonly Row[] = [
  ["config", "strings", "config to expose to the service", { value: "config" }],
  ["constraint", "strings", "placement constraint, such as node.role==worker"],
  ["container-label", "strings", "container label"],
  ["dns", "strings", "DNS server"],
  ["dns-option", "strings", "DNS option"],
  ["dns-search", "strings", "DNS search domain"],
  ["env", "strings", "environment variable, NAME=VALUE"],
  ["generic-resource", "strings", "user defined resource, KIND=AMOUNT"],
  ["group", "strings", "supplementary user group of the container"],
  ["host", "strings", "host-to-IP mapping (host:ip)"],
  ["label", "strings", "service label"],
  ["mount", "strings", "filesystem mount", { value: "mount" }],
  ["network", "strings", "network to attach to", { value: "network" }],
  [
    "placement-pref",
    "strings",
    "placement preference, such as spread=node.labels.rack",
    { value: "pref" },
  ],
  ["publish", "strings", "port to publish, such as 8080:80", { value: "port" }],
  ["secret", "strings", "secret to expose to the service", { value: "secret" }],
  ["sysctl", "strings", "sysctl option"],
  ["ulimit", "strings", "ulimit option", { value: "ulimit" }],
];

const SHORT: Readonly<Record<string, string>> = { env: "e", label: "l", publish: "p" };

const CAPABILITIES = toFlags([
  ["cap-add", "strings", "Add Linux capabilities"],
  ["cap-drop", "strings", "Drop Linux capabilities"],
]);

export const SERVICE_CREATE_FLAGS: readonly DockerFlag[] = sortByName([
  ...COMMON,
  ...CAPABILITIES,
  ...toFlags([
    ["env-file", "strings", "Read in a file of environment variables"],
    [
      "mode",
      "string",
      'Service mode (replicated, global, replicated-job, or global-job) (default "replicated")',
    ],
    ["name", "string", "Service name"],
  ]),
  ...toFlags(
    LISTS.map(([name, kind, help, overrides]) => [
      name,
      kind,
      capitalize(help),
      { ...overrides, ...(SHORT[name] === undefined ? {} : { short: SHORT[name] }) },
    ]),
  ),
]);

export const SERVICE_UPDATE_FLAGS: readonly DockerFlag[] = sortByName([
  ...COMMON,
  ...CAPABILITIES,
  ...toFlags([
    ["args", "string", "Service command args", { value: "command", mayBeEmpty: true }],
    ["force", "bool", "Force update even if no changes require it"],
    ["image", "string", "Service image tag"],
    ["rollback", "bool", "Rollback to previous specification"],
  ]),
  ...toFlags(
    LISTS.flatMap(([name, kind, help, overrides]): Row[] => [
      [`${name}-add`, kind, `Add or update a ${help}`, overrides ?? {}],
      [`${name}-rm`, kind, `Remove a ${help}`],
    ]),
  ),
]);

function sortByName(flags: readonly DockerFlag[]): readonly DockerFlag[] {
  return [...flags].sort((a, b) => (a.name < b.name ? -1 : 1));
}
