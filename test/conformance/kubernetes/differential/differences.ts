import type { Observation } from "./observe.ts";

interface DeliberateDifference {
  readonly reason: string;
  readonly path: RegExp;
  /** Limits the difference to some values. `state` is Kvorum's whole observation. */
  readonly when?: (kubernetes: unknown, kvorum: unknown, state: Observation) => boolean;
}

const EXIT = "Pod.0.status.containerStatuses.0.state.terminated";

const isAbsent = (_kubernetes: unknown, kvorum: unknown): boolean => kvorum === undefined;

/** Every known way in which Kvorum differs from Kubernetes in the generated cases. */
const DELIBERATE_DIFFERENCES: readonly DeliberateDifference[] = [
  {
    reason: "Kvorum keeps its own bookkeeping in annotations, and not that of Kubernetes",
    path: /\.(annotations|labels)\.(kvorum\.io\/|deprecated\.daemonset|pod-template-generation|deployment\.kubernetes\.io\/(desired|max)-replicas)/,
  },
  {
    reason: "Kvorum has no priorities",
    path: /\.spec\.(priority|preemptionPolicy)$/,
    when: isAbsent,
  },
  {
    reason: "Kvorum has no taints, so a DaemonSet's pod has only the default tolerations",
    path: /^Pod\.\d+\.spec\.tolerations\./,
  },
  {
    reason: "A DaemonSet's pod is assigned to its node without an affinity rule",
    path: /^Pod\.\d+\.spec\.affinity\.nodeAffinity/,
    when: isAbsent,
  },
  {
    reason: "Fields with their zero value are omitted",
    path: /\.(grpc\.service|hostPath\.type|serviceName|collisionCount)$|^response\.object\.status\./,
    when: (kubernetes, kvorum) => !kubernetes && kvorum === undefined,
  },
  {
    reason:
      "A new default would change stored templates at their next apply, and replace their pods",
    path: /\.spec\.containers\.\d+\.(ports\.\d+\.hostPort|resources\.\w+\.cpu)$/,
    when: (kubernetes, kvorum) => kvorum === undefined || kubernetes === "1m",
  },
  {
    reason:
      "The controllers fill these in after the creation. An Ingress's class is resolved, not stored",
    path: /^response\.object\.(status\.qosClass|spec\.ingressClassName)$/,
    when: isAbsent,
  },
  {
    reason: "Only a client's change to the spec increases the generation",
    path: /^(Pod|ReplicaSet)\.\d+\.(metadata\.generation|status\.observedGeneration)$/,
    when: (kubernetes, kvorum) => Number(kubernetes) > Number(kvorum),
  },
  {
    reason: "A pod keeps the grace period of its deletion after it has stopped",
    path: /\.deletionGracePeriodSeconds$/,
    when: (kubernetes, kvorum) => kubernetes === 0 && kvorum !== undefined,
  },
  { reason: "Kvorum has its own messages", path: /\.(conditions\.\w+|waiting|status)\.message$/ },
  {
    reason: "An exit that Kvorum caused, or a failed start, has a message that explains it",
    path: /\.terminated\.message$/,
    when: (_, kvorum, state) =>
      /(hook|probe) failed: /.test(String(kvorum)) || state[`${EXIT}.reason`] === "StartError",
  },
  {
    reason: "A container that fails its liveness probe has failed, even if it then exits with 0",
    path: /\.status\.(phase|conditions\.\w+\.reason)$/,
    when: (_, _kvorum, state) => String(state[`${EXIT}.message`]).startsWith("liveness probe"),
  },
  {
    reason: "Only a container's current run has an ID",
    path: /\.lastState\.terminated\.containerID$/,
    when: isAbsent,
  },
  {
    reason: "A Service owns its Endpoints and one EndpointSlice",
    path: /^(Endpoints\.0\.metadata\.ownerReferences|EndpointSlice\.0\.metadata\.(name|generat))/,
  },
  {
    reason: "Endpoints do not record what triggered a change",
    path: /\/last-change-trigger-time$/,
  },
  {
    reason: "An EndpointSlice lists its ports even without pods",
    path: /^EndpointSlice\.0\.ports\./,
    when: (kubernetes) => kubernetes === undefined,
  },
  {
    reason: "Each pod of a headless Service has a DNS name, with or without a subdomain",
    path: /\.log\.(srv|dns\.box\.app)$/,
    when: (kubernetes, kvorum) => /^$| 10-/.test(String(kubernetes)) && Boolean(kvorum),
  },
  {
    reason: "The log of a deleted pod stays readable while a finalizer holds the pod",
    path: /\.log\.(identity|service|metadata)$/,
    when: (kubernetes, _, state) => kubernetes === undefined && `${EXIT}.reason` in state,
  },
  {
    reason: "Conditions record only their last transition",
    path: /\.conditions\.\w+\.(observedGeneration|lastProbeTime|lastUpdateTime)$/,
    when: isAbsent,
  },
  {
    reason: "A container's status does not repeat its resources and mounts, which cannot change",
    path: /Statuses\.\d+\.(allocatedResources|resources|volumeMounts)\./,
    when: isAbsent,
  },
  {
    reason: "A container's status names its image as the spec does",
    path: /Statuses\.\d+\.image$/,
    when: (kubernetes, kvorum) => kubernetes === `docker.io/library/${kvorum}`,
  },
  {
    reason: "The name of an indexed Job's pod does not contain its index",
    path: /\.generateName$/,
    when: (kubernetes, kvorum) => String(kubernetes).replace(/\d+-$/, "") === kvorum,
  },
  {
    reason: "The engine's seccomp profile applies unless a pod asks for Unconfined",
    path: /\.log\.Seccomp:$/,
    when: (_, kvorum) => kvorum === "2",
  },
  {
    reason: "The directories of a read-only volume of files have no write permission for others",
    path: /\.log\.mode\.\/v\/(absent|config|secret|mixed)(\/part)?$/,
    when: (kubernetes, kvorum) => String(kubernetes).replace(/^\d?7[57][57] /, "755 ") === kvorum,
  },
  {
    reason: "A directory in memory can differ in its sticky bit",
    path: /\.log\.mode\.\/v\/(absent|scratch)$/,
    when: (kubernetes, kvorum) =>
      ["777 1777", "3777 2777", "1777 777"].includes(
        [kubernetes, kvorum].map((mode) => Number.parseInt(String(mode), 10)).join(" "),
      ),
  },
  {
    reason: "The recording is from cgroup v1, and cgroup v2 has other files",
    path: /\.log\.(shares|swap)$/,
    when: (_, kvorum) => kvorum === "unknown",
  },
];

/** Describes each difference between two observations that is not deliberate. */
export function listDifferences(kubernetes: Observation, kvorum: Observation): readonly string[] {
  return Object.keys({ ...kubernetes, ...kvorum }).flatMap((path) => {
    const [expected, actual] = [kubernetes[path], kvorum[path]];
    const isAccepted =
      expected === actual ||
      DELIBERATE_DIFFERENCES.some(
        (known) => known.path.test(path) && (known.when?.(expected, actual, kvorum) ?? true),
      );
    return isAccepted
      ? []
      : `${path}: ${JSON.stringify(expected)} in Kubernetes, ${JSON.stringify(actual)} here`;
  });
}
