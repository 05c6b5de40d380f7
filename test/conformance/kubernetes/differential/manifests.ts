// Builds random pod specs whose first container prints what it sees as `key=value` lines.

export class Dice {
  readonly #random: { int(below: number): number };

  constructor(random: { int(below: number): number }) {
    this.#random = random;
  }

  pick<T>(...choices: readonly [T, ...T[]]): T {
    return choices[this.#random.int(choices.length)] as T;
  }

  /** Returns about half of an object's fields. */
  some<T extends object>(fields: T): Partial<T> {
    return Object.fromEntries(
      Object.entries(fields).filter(() => this.pick(true, false)),
    ) as Partial<T>;
  }

  /** Returns about half of the items. */
  subset<T>(items: readonly T[]): T[] {
    return items.filter(() => this.pick(true, false));
  }
}

export const DATA = { mode: "fast", "log.level": "2", text: "$(MODE) two words" };

const REPORT = String.raw`
env | grep -v -e ^KUBERNETES_ -e ^SHLVL= | sed 's/^/env./'
echo "args=$*"; echo "user=$(id -u):$(id -g)"; echo "groups=$(id -G | tr ' ' '\n' | sort -nu | xargs)"
echo "hostname=$(hostname)"; echo "umask=$(umask)"; echo "pid=$$"
awk '/^(CapEff|CapBnd|NoNewPrivs|Seccomp):/ { print $1 "=" $2 }' /proc/self/status
awk '/^(search|options)/ { key = $1; $1 = ""; print "resolver." key "=" $0 }' /etc/resolv.conf
awk '/^(10|192)\./ { for (i = 2; i <= NF; i++) print "hosts." $i "=" $1 }' /etc/hosts
for path in / /dev/shm /v/*; do touch $path/probe 2>/dev/null && rm $path/probe && echo "writable.$path=yes"; done
for path in $(find -L /v -mindepth 1 ! -path '*/..*' 2>/dev/null); do
  echo "mode.$path=$(stat -L -c '%a %u:%g' $path)"; test -f $path && echo "file.$path=$(tr '\n' ' ' <$path)"
done
cd /sys/fs/cgroup
echo "memory=$(cat memory/memory.limit_in_bytes memory.max 2>/dev/null | sed -E 's/^[0-9]{16,}/max/')"
echo "quota=$(cat cpu/cpu.cfs_quota_us cpu.max 2>/dev/null | sed 's/ .*//; s/-1/max/')"
echo "shares=$(cat cpu/cpu.shares 2>/dev/null || echo unknown)"
echo "swap=$(cat memory/memory.memsw.limit_in_bytes 2>/dev/null | sed -E 's/^[0-9]{16,}/max/' | grep . || echo unknown)"
echo "shm=$(df -k /dev/shm | awk 'NR == 2 { print $2 }')"
echo "long=$(head -c 40000 /dev/zero | tr '\0' x)"
`;

function fromField(name: string, fieldPath: string): object {
  return { name, valueFrom: { fieldRef: { fieldPath } } };
}

export function buildContainer(name: string, script: string): object {
  // Doubling keeps the cluster from expanding the script's command substitutions.
  const command = ["sh", "-c", script.replaceAll("$", () => "$$"), "sh"];
  return { name, image: "busybox:latest", imagePullPolicy: "Never", command };
}

export function buildPodSpec(container: object, fields: object = {}): object {
  const defaults = { automountServiceAccountToken: false, terminationGracePeriodSeconds: 1 };
  return { ...defaults, enableServiceLinks: false, containers: [container], ...fields };
}

/** Returns a container that reports its identity, and runs until it is told to stop. */
export function buildIdleContainer(last = "trap 'exit 0' TERM; sleep 3600 & wait"): object {
  const env = [fromField("UID", "metadata.uid"), fromField("NAME", "metadata.name")];
  const script = `echo "identity=$UID $NAME $(hostname) $JOB_COMPLETION_INDEX"; ${last}`;
  return { ...buildContainer("main", script), env };
}

/** Returns the spec of a pod that reports its environment, files and limits, and then exits. */
export function buildReportingPod(dice: Dice): object {
  const volumes = dice.subset(listVolumes(dice));
  const volumeMounts = volumes.map(({ name }) => ({
    name,
    mountPath: `/v/${name}`,
    ...dice.pick({}, {}, { readOnly: true }, { subPath: name === "config" ? "mode" : "part" }),
  }));
  const ending = dice.pick(
    "printf last=unterminated",
    "printf why >/dev/termination-log; exit 3",
    "seq 100; exit 4",
  );
  const container = {
    ...buildContainer("main", REPORT + ending),
    env: [{ name: "MODE", value: "slow" }, ...dice.subset(VARIABLES)],
    volumeMounts,
    ...dice.some({
      args: ["$(MODE)", "$$(MODE)", "$(cat $(MODE))", "$(MISSING)", "$(( $$ + 1 ))"],
      envFrom: [{ configMapRef: { name: "data" }, ...dice.some({ prefix: "P_" }) }],
      workingDir: "/tmp",
      terminationMessagePolicy: "FallbackToLogsOnError",
      resources: dice.some({
        requests: dice.some({ cpu: "10m", memory: "16Mi" }),
        limits: dice.some({ cpu: "0.5", memory: "64Mi" }),
      }),
      securityContext: dice.some({
        runAsUser: 1001,
        readOnlyRootFilesystem: true,
        allowPrivilegeEscalation: false,
        capabilities: { drop: [dice.pick("ALL", "NET_RAW")], add: ["NET_BIND_SERVICE"] },
        seccompProfile: { type: "RuntimeDefault" },
      }),
    }),
  };
  return buildPodSpec(container, {
    restartPolicy: "Never",
    volumes,
    ...dice.some({
      hostname: "box",
      subdomain: "peers",
      hostAliases: [{ ip: "192.0.2.7", hostnames: ["one", "two"] }],
      dnsConfig: dice.some({
        searches: ["example.test"],
        options: [{ name: "ndots", value: "2" }],
      }),
      initContainers: [buildContainer("init", "true")],
      securityContext: dice.some({ runAsUser: 1000, fsGroup: 2000, supplementalGroups: [7] }),
    }),
  });
}

const VARIABLES = [
  { name: "DERIVED", value: "$(MODE)-$(LATER)-$$" },
  { name: "LATER", value: "late" },
  { name: "MODE", value: "again" },
  { name: "EMPTY" },
  fromField("UID", "metadata.uid"),
  fromField("ADDRESS", "status.podIP"),
  fromField("NODE", "spec.nodeName"),
  fromField("ACCOUNT", "spec.serviceAccountName"),
  fromField("APP", "metadata.labels['app']"),
  { name: "REQUEST", valueFrom: { resourceFieldRef: { resource: "requests.cpu", divisor: "1m" } } },
  { name: "TEXT", valueFrom: { configMapKeyRef: { name: "data", key: "text" } } },
  { name: "SECRET", valueFrom: { secretKeyRef: { name: "data", key: "mode" } } },
  { name: "OPTIONAL", valueFrom: { secretKeyRef: { name: "none", key: "a", optional: true } } },
];

function listVolumes(
  dice: Dice,
): readonly { readonly name: string; readonly [source: string]: unknown }[] {
  const items = [{ key: "mode", path: "part/file", ...dice.some({ mode: 0o444 }) }];
  const fields = ["name", "labels", "uid"].map((name) => ({
    path: name,
    fieldRef: { fieldPath: `metadata.${name}` },
  }));
  return [
    { name: "scratch", emptyDir: dice.some({ medium: "Memory" }) },
    { name: "config", configMap: { name: "data", ...dice.some({ defaultMode: 0o555 }) } },
    { name: "secret", secret: { secretName: "data", items, ...dice.some({ defaultMode: 0o440 }) } },
    { name: "absent", configMap: { name: "none", optional: true } },
    {
      name: "mixed",
      projected: {
        sources: [{ secret: { name: "data", items } }, { downwardAPI: { items: fields } }],
      },
    },
  ];
}
