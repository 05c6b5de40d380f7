// Generates the steps of each case from its name, such as `job-3`: a family and a seed.
import { getApiVersion } from "../../../../src/model/kubernetes/index.ts";
import { seeded } from "../../../unit/workloads/orchestrator/support/fake-swarm.ts";
import type { ApiRequest } from "./client.ts";
import {
  buildContainer,
  buildIdleContainer,
  buildPodSpec,
  buildReportingPod,
  DATA,
  Dice,
} from "./manifests.ts";
import { getCollectionPath, type Observation, type ObservedKind } from "./observe.ts";

export interface Step {
  readonly request: ApiRequest;
  /** The kinds to observe after the request, and a condition that holds once they have settled. */
  readonly kinds?: readonly ObservedKind[];
  readonly isSettled?: (state: Observation) => boolean;
}

/** Builds the requests of one case. All of its objects are named `app`, except for its data. */
class Requests {
  readonly #namespace: string;

  constructor(namespace: string) {
    this.#namespace = namespace;
  }

  create(kind: ObservedKind, fields: object, metadata: object = {}, query = ""): ApiRequest {
    const header = { apiVersion: getApiVersion(kind), kind };
    const body = { ...header, metadata: { name: "app", labels: LABELS, ...metadata }, ...fields };
    return { method: "POST", path: getCollectionPath(kind, this.#namespace) + query, body };
  }

  change(method: "PATCH" | "DELETE", kind: ObservedKind, body: object): ApiRequest {
    return { method, path: `${getCollectionPath(kind, this.#namespace)}/app`, body };
  }
}

const LABELS = { app: "web" };
const FAMILIES = {
  pod: runPod,
  signals: stopPod,
  fault: runFaultyPod,
  service: exposePods,
  job: runJob,
  workload: editWorkload,
  defaults: tryObjects,
};
const FAMILY_NAMES = Object.keys(FAMILIES) as readonly (keyof typeof FAMILIES)[];

export function buildSteps(name: string, namespace: string): readonly Step[] {
  const [, family, seed] = /^(\w+)-(\d+)$/.exec(name) ?? [];
  const known = FAMILY_NAMES.find((each) => each === family);
  if (known === undefined)
    throw new Error(`${name} is not FAMILY-SEED, with one of ${FAMILY_NAMES}`);
  return FAMILIES[known](new Dice(seeded(Number(seed))), new Requests(namespace), Number(seed));
}

function hasEnded(state: Observation): boolean {
  return ["Succeeded", "Failed"].includes(String(state["Pod.0.status.phase"]));
}

/** Reports whether every pod is ready, and has printed its first line. */
function arePodsReady(state: Observation): boolean {
  const pods = new Set(Object.keys(state).flatMap((path) => /^Pod\.\d+/.exec(path) ?? []));
  return [...pods].every(
    (pod) =>
      state[`${pod}.status.conditions.Ready.status`] === "True" &&
      state[`${pod}.log.identity`] !== undefined &&
      state[`${pod}.metadata.deletionTimestamp`] === undefined,
  );
}

function runPod(dice: Dice, api: Requests): readonly Step[] {
  return [
    { request: api.create("ConfigMap", { data: DATA }, { name: "data" }) },
    { request: api.create("Secret", { stringData: DATA }, { name: "data" }) },
    {
      request: api.create("Pod", { spec: buildReportingPod(dice) }),
      kinds: ["Pod"],
      isSettled: hasEnded,
    },
  ];
}

/** Probes, relabels and deletes a pod. A finalizer keeps its last status readable. */
function stopPod(dice: Dice, api: Requests, seed: number): readonly Step[] {
  const script = `mkdir -p /tmp/www/empty /tmp/www/page; echo ok >/tmp/www/page/index.html; httpd -p 80 -h /tmp/www
    echo "service=$(nslookup -type=a app.$(cat /pod/namespace).svc.cluster.local | awk '/^Address/ { last = $2 } END { print last }')"
    trap 'echo TERM >>/dev/termination-log; ${dice.pick("exit 0", "exit 7", "true")}' TERM
    while true; do
      now="$(grep -h -e ^app -e ^note /pod/labels /pod/annotations | xargs)"
      test "$now" = "$last" || echo "metadata=$now"; last=$now; sleep 1 & wait
    done`;
  const items = ["labels", "annotations", "namespace"].map((path) => ({
    path,
    fieldRef: { fieldPath: `metadata.${path}` },
  }));
  // The server redirects both paths to a directory, and only one of them has a page.
  const httpGet = { port: 80, path: seed % 2 === 0 ? "/page" : "/empty" };
  const container = {
    ...buildIdleContainer(script),
    volumeMounts: [{ name: "pod", mountPath: "/pod" }],
    readinessProbe: { httpGet, periodSeconds: 1, timeoutSeconds: 30 },
    ...dice.some({
      lifecycle: {
        preStop: { exec: { command: ["sh", "-c", "echo hook >>/dev/termination-log"] } },
      },
    }),
  };
  const volumes = [{ name: "pod", downwardAPI: { items } }];
  const spec = buildPodSpec(container, { volumes, terminationGracePeriodSeconds: 600 });
  const shows = (text: string) => (state: Observation) =>
    String(state["Pod.0.log.metadata"]).includes(text);
  const kinds = ["Pod", "Service"] as const;
  const metadata = { labels: { app: "edited" }, annotations: { note: "added" } };
  return [
    { request: api.create("Service", { spec: { selector: LABELS, ports: [{ port: 80 }] } }) },
    {
      request: api.create("Pod", { spec }, { finalizers: ["example.com/keep"] }),
      kinds,
      isSettled: shows("web"),
    },
    { request: api.change("PATCH", "Pod", { metadata }), kinds, isSettled: shows("added") },
    {
      request: api.change("DELETE", "Pod", { gracePeriodSeconds: 10 }),
      kinds,
      isSettled: hasEnded,
    },
    {
      request: api.change("PATCH", "Pod", { metadata: { finalizers: null } }),
      kinds,
      isSettled: arePodsReady,
    },
  ];
}

/** Runs a pod that cannot start, fails, or is restarted once. */
function runFaultyPod(dice: Dice, api: Requests, seed: number): readonly Step[] {
  const restartsOnce =
    "test -e /data/ran && exec sleep 3600; touch /data/ran; printf first >/dev/termination-log; exit 5";
  const hook = (postStart: object): object => ({ lifecycle: { postStart } });
  const serves = "httpd -p 80 -h /data; sleep 5";
  const faults: readonly (readonly [script: string, container: object, pod?: object])[] = [
    [restartsOnce, {}, { restartPolicy: dice.pick("Always", "OnFailure") }],
    ["true", { command: ["missing"] }],
    ["true", { image: "missing:1" }],
    ["true", { envFrom: [{ secretRef: { name: "missing" } }] }],
    ["true", { securityContext: { runAsNonRoot: true } }],
    ["true", {}, { initContainers: [buildContainer("init", "exit 9")] }],
    [
      "true",
      {},
      { initContainers: [{ ...buildContainer("side", "sleep 3600"), restartPolicy: "Always" }] },
    ],
    ["sleep 3600", hook({ exec: { command: ["false"] } })],
    [serves, { lifecycle: { preStop: { httpGet: { port: 80 } } }, workingDir: "/data/new" }],
    [
      "trap 'exit 0' TERM; sleep 3600 & wait",
      { livenessProbe: { exec: { command: ["false"] }, initialDelaySeconds: 5, periodSeconds: 1 } },
    ],
    ["sleep 3600", {}, { activeDeadlineSeconds: 15 }],
    ["true", {}, { nodeSelector: { disk: "none" } }],
  ];
  const [script = "", fields, podFields] = faults[seed % faults.length] ?? [];
  const container = {
    ...buildContainer("main", script),
    volumeMounts: [{ name: "data", mountPath: "/data" }],
    ...fields,
  };
  const spec = buildPodSpec(container, {
    restartPolicy: "Never",
    volumes: [{ name: "data" }],
    ...podFields,
  });
  const isSettled = (state: Observation): boolean =>
    hasEnded(state) ||
    state["Pod.0.status.containerStatuses.0.restartCount"] === 1 ||
    state["Pod.0.status.conditions.PodScheduled.status"] === "False" ||
    /Err/.test(String(state["Pod.0.status.containerStatuses.0.state.waiting.reason"]));
  return [{ request: api.create("Pod", { spec }), kinds: ["Pod"], isSettled }];
}

/** Selects a pod with a Service and a disruption budget, and lets the pod look the Service up. */
function exposePods(dice: Dice, api: Requests): readonly Step[] {
  const script = `domain=$(awk '/^search/ { print $2 }' /etc/resolv.conf)
    while true; do
      for name in app box.app; do
        echo "dns.$name=$(nslookup -type=a $name.$domain | awk '/^Name/ { found = 1 } found && /^Address/ { print $2 }')"
      done
      echo "srv=$(nslookup -type=srv _http._tcp.app.$domain | awk '/service =/ { print $(NF-1), $NF }')"
      sleep 2
    done`;
  const container = {
    ...buildIdleContainer(script),
    ports: [{ name: "web", containerPort: 8080 }],
  };
  const pod = buildPodSpec(container, dice.some({ hostname: "box", subdomain: "app" }));
  const spec = {
    selector: LABELS,
    ports: [
      {
        name: "http",
        port: 80,
        ...dice.some({ targetPort: dice.pick<unknown>("web", 9090), appProtocol: "http" }),
      },
    ],
    ...dice.some({ clusterIP: "None", publishNotReadyAddresses: true }),
  };
  const budget = { selector: { matchLabels: LABELS }, minAvailable: dice.pick(0, 1) };
  const kinds = ["Pod", "Service", "Endpoints", "EndpointSlice", "PodDisruptionBudget"] as const;
  return [
    { request: api.create("Service", { spec }) },
    { request: api.create("PodDisruptionBudget", { spec: budget }) },
    {
      request: api.create("Pod", { spec: pod }),
      kinds,
      isSettled: (state) =>
        arePodsReady(state) && !!state["Pod.0.log.dns.app"] && !!state["Pod.0.log.srv"],
    },
    { request: api.change("DELETE", "Pod", {}), kinds, isSettled: arePodsReady },
  ];
}

function runJob(dice: Dice, api: Requests, seed: number): readonly Step[] {
  const shapes = [
    { completions: 2, parallelism: dice.pick(1, 3), completionMode: "Indexed" },
    { parallelism: 2 },
    { backoffLimit: dice.pick(0, 1) },
    { completions: dice.pick(0, 2) },
  ];
  const shape = shapes[seed % shapes.length];
  const container = buildIdleContainer(shape?.backoffLimit === undefined ? "true" : "exit 2");
  const template = { spec: buildPodSpec(container, { restartPolicy: "Never" }) };
  const kinds = ["Job", "Pod"] as const;
  const isSettled = (state: Observation): boolean =>
    ["Complete", "Failed", "Suspended"].some(
      (type) => state[`Job.0.status.conditions.${type}.status`] === "True",
    );
  const suspend = dice.pick(true, false);
  const resume = {
    request: api.change("PATCH", "Job", { spec: { suspend: false } }),
    kinds,
    isSettled: (state: Observation) =>
      isSettled({ ...state, "Job.0.status.conditions.Suspended.status": "" }),
  };
  return [
    { request: api.create("Job", { spec: { ...shape, suspend, template } }), kinds, isSettled },
    ...(suspend ? [resume] : []),
  ];
}

function editWorkload(dice: Dice, api: Requests, seed: number): readonly Step[] {
  const kind =
    (["Deployment", "StatefulSet", "ReplicaSet", "DaemonSet"] as const)[seed % 4] ?? "Deployment";
  const template = {
    metadata: { labels: { ...LABELS, version: "0" } },
    spec: buildPodSpec(buildIdleContainer()),
  };
  const options = {
    Deployment: dice.some({
      paused: true,
      revisionHistoryLimit: 0,
      strategy: { type: "Recreate" },
    }),
    StatefulSet: dice.some({
      serviceName: "app",
      podManagementPolicy: "Parallel",
      updateStrategy: { type: "OnDelete" },
    }),
    ReplicaSet: {},
    DaemonSet: dice.some({ updateStrategy: { type: "OnDelete" } }),
  }[kind];
  const kinds: readonly ObservedKind[] = [
    kind,
    ...(kind === "Deployment" ? (["ReplicaSet"] as const) : []),
    "Pod",
  ];
  const isSettled = (state: Observation): boolean =>
    state[`${kind}.0.status.observedGeneration`] === state[`${kind}.0.metadata.generation`] &&
    arePodsReady(state);
  const edits = ["1", "2", "3"].map((version) => {
    const update = { template: { metadata: { labels: { version } } } };
    const scale =
      kind === "DaemonSet" ? { revisionHistoryLimit: 5 } : { replicas: dice.pick(0, 1, 2) };
    return dice.pick<object>(
      update,
      scale,
      kind === "Deployment" ? { paused: version === "1" } : scale,
    );
  });
  const requests = [
    api.create(kind, { spec: { selector: { matchLabels: LABELS }, template, ...options } }),
    ...edits.map((spec) => api.change("PATCH", kind, { spec })),
    api.change("DELETE", kind, { propagationPolicy: dice.pick("Foreground", "Background") }),
  ];
  return requests.map((request) => ({ request, kinds, isSettled }));
}

/** Creates objects in dry runs, to compare their validation and their defaults. */
function tryObjects(dice: Dice, api: Requests): readonly Step[] {
  const buildSpec = (fields: object): object => {
    const handler = dice.pick<object>(
      { httpGet: { port: "http" } },
      { grpc: { port: 9 } },
      { tcpSocket: { port: 0 } },
      { exec: { command: ["true"] } },
    );
    const container = {
      ...buildContainer("main", "true"),
      ...dice.some({
        livenessProbe: handler,
        ports: [{ containerPort: 80, ...dice.some({ name: "http", protocol: "UDP" }) }],
        resources: {
          limits: {
            cpu: dice.pick("0.1", "1e3", "0.0001"),
            memory: dice.pick("1.5Gi", "1000k", "0.5"),
          },
        },
        env: [{ name: dice.pick("a.b-c", "1 x", "a=b"), value: "" }],
      }),
    };
    const volumes = [dice.pick<object>({ name: "a" }, { name: "a", hostPath: { path: "/srv" } })];
    return buildPodSpec(container, {
      ...dice.some({ volumes, hostNetwork: true, serviceAccount: "default" }),
      ...fields,
    });
  };
  const buildJob = (): object => ({
    template: { spec: buildSpec({ restartPolicy: dice.pick("Never", "OnFailure") }) },
    ...dice.some({ completions: 2, parallelism: 0, completionMode: "Indexed" }),
  });
  const buildWorkload = (): object => ({
    selector: { matchLabels: LABELS },
    template: { metadata: { labels: LABELS }, spec: buildSpec({}) },
  });
  const schedules = [
    "*/90 * * * *",
    "@every 90m",
    "@midnight",
    "0 0 ? * MON-FRI",
    "60 * * * *",
  ] as const;
  const backend = {
    service: { name: "web", port: dice.pick<object>({ number: 80 }, { name: "http" }) },
  };
  const specs: readonly (readonly [ObservedKind, object])[] = [
    ["Pod", buildSpec({})],
    ["Job", buildJob()],
    ["CronJob", { schedule: dice.pick(...schedules), jobTemplate: { spec: buildJob() } }],
    [
      "DaemonSet",
      {
        ...buildWorkload(),
        ...dice.some({ updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } }),
      },
    ],
    [
      "StatefulSet",
      { ...buildWorkload(), ...dice.some({ updateStrategy: { type: "RollingUpdate" } }) },
    ],
    [
      "Service",
      {
        type: dice.pick("ClusterIP", "NodePort", "LoadBalancer"),
        ports: [{ port: 8080, ...dice.some({ targetPort: "http", protocol: "UDP" }) }],
        ...dice.some({
          selector: LABELS,
          sessionAffinity: "ClientIP",
          ipFamilyPolicy: "PreferDualStack",
        }),
      },
    ],
    [
      "Ingress",
      {
        rules: [
          {
            ...dice.some({ host: "*.a.test" }),
            http: { paths: [{ path: "/", pathType: "Prefix", backend }] },
          },
        ],
      },
    ],
    ["PodDisruptionBudget", dice.some({ minAvailable: "50%", maxUnavailable: 1, selector: {} })],
  ];
  return specs.map(([kind, spec]) => ({ request: api.create(kind, { spec }, {}, "?dryRun=All") }));
}
