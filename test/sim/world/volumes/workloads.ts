// Stateful workloads of each front end. Every program keeps its data in `DATA_PATH`.

import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { BuiltInKind } from "../../../../src/model/kubernetes/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import { KubernetesClient } from "../kubernetes/client.ts";
import { ComposeClient } from "../workloads/compose-client.ts";
import type { Connection } from "../workloads/connection.ts";
import { SwarmClient } from "../workloads/swarm-client.ts";
import { VolumeClient } from "./client.ts";

export const DATA_PATH = "/data";
/** Also the name of its volume on each node. */
export const GLOBAL_SERVICE = "volglobal";
/** Also the name of its claim. It selects one node. */
export const DAEMON_SET = "voldaemonset";
const NAMESPACE = "volumes";
const STOP_GRACE_SECONDS = 4;
const IMAGES = ["sim/serve", "sim/database", "sim/slow-stop", "sim/slow-stop"];
const CLAIM_SPEC = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };

export interface Deployment {
  /** Counts the workload's deployments. It is the tag of their images. */
  readonly revision: number;
  /** At most 1, unless each slot has its own data. */
  readonly replicas: number;
  /** Whether a renamed Compose service leaves its earlier self in place. */
  readonly keepsOrphans?: boolean;
}

export interface StatefulWorkload {
  /** Its containers have this name in the variable `WORKLOAD`. */
  readonly name: string;
  /** What owns one set of data. */
  readonly scope: "slot" | "node" | "workload";
  /** When a task waits for a volume that was deleted through Docker, instead of starting empty. */
  readonly waitsForData: "always" | "while-deployed" | "never";
  deploy(connection: Connection, deployment: Deployment): Promise<void>;
  /** Stops or replaces the containers without a deployment. */
  interrupt(connection: Connection): Promise<void>;
  /** Removes the workload and keeps its data. */
  remove(connection: Connection): Promise<void>;
  /** Removes the workload and deletes its data. */
  destroy(connection: Connection): Promise<void>;
}

export function listWorkloads(random: SimRandom, hostnames: readonly string[]): StatefulWorkload[] {
  return [
    createSwarmService(random, { name: "volslots", scope: "slot" }),
    createSwarmService(random, { name: "volsingle", scope: "workload" }),
    createSwarmService(random, { name: GLOBAL_SERVICE, scope: "node" }),
    createComposeProject(random, "named"),
    createComposeProject(random, random.pick(["anonymous", "image"])),
    createKubernetesWorkload(random, "StatefulSet", {}),
    createKubernetesWorkload(random, "DaemonSet", {
      "kubernetes.io/hostname": random.pick(hostnames),
    }),
  ];
}

function createSwarmService(
  random: SimRandom,
  { name, scope }: Pick<StatefulWorkload, "name" | "scope">,
): StatefulWorkload {
  const image = random.pick(IMAGES);
  const isBackedUp = scope === "node" && random.chance(0.5);
  const mount = {
    Type: "volume",
    Source: scope === "slot" ? `${name}-{{.Task.Slot}}` : name,
    Target: DATA_PATH,
    ...(isBackedUp && { VolumeOptions: { Labels: { "kvorum.backup": "24h" } } }),
  };
  const remove = (connection: Connection): Promise<void> =>
    new SwarmClient(connection).removeService(name).catch(ignoreNotFound);
  return {
    name,
    scope,
    waitsForData: scope === "node" && !isBackedUp ? "never" : "while-deployed",
    deploy(connection, { revision, replicas }) {
      const ContainerSpec = {
        Image: `${image}:${revision}`,
        Env: [`WORKLOAD=${name}`, `REVISION=${revision}`],
        Mounts: [mount],
        StopGracePeriod: STOP_GRACE_SECONDS * 1e9,
      };
      return new SwarmClient(connection).applyService({
        Name: name,
        TaskTemplate: { ContainerSpec },
        Mode: scope === "node" ? { Global: {} } : { Replicated: { Replicas: replicas } },
        UpdateConfig: { Parallelism: 0, FailureAction: "continue" },
      });
    },
    interrupt: (connection) => new SwarmClient(connection).rollBackService(name),
    remove,
    async destroy(connection) {
      await remove(connection);
      const volumes = new VolumeClient(connection);
      for (const { id, localName } of await volumes.list())
        if (id !== "" && localName.startsWith(name)) await volumes.remove(id).catch(ignoreNotFound);
    },
  };
}

function createComposeProject(
  random: SimRandom,
  volume: "named" | "anonymous" | "image",
): StatefulWorkload {
  const name = `vol${volume}`;
  const image = volume === "image" ? "sim/database" : random.pick(IMAGES);
  const mounts = { named: [`data:${DATA_PATH}`], anonymous: [DATA_PATH], image: [] };
  const isNamed = volume === "named";
  return {
    name,
    scope: isNamed ? "workload" : "slot",
    waitsForData: "while-deployed",
    deploy(connection, { revision, replicas, keepsOrphans }) {
      const service = {
        image: `${image}:${revision}`,
        environment: [`WORKLOAD=${name}`, `REVISION=${revision}`],
        volumes: mounts[volume],
        restart: "always",
        stop_grace_period: `${STOP_GRACE_SECONDS}s`,
        deploy: { replicas },
      };
      // An anonymous volume belongs to its service's name, so only a named one survives a rename.
      const file = isNamed
        ? { services: { [random.pick(["db", "store"])]: service }, volumes: { data: {} } }
        : { services: { db: service } };
      return new ComposeClient(connection).up(name, file, { removesOrphans: !keepsOrphans });
    },
    interrupt: (connection) =>
      new ComposeClient(connection).setRunState(name, random.pick(["stop", "start", "restart"])),
    remove: (connection) => new ComposeClient(connection).down(name),
    destroy: (connection) => new ComposeClient(connection).down(name, { removesVolumes: true }),
  };
}

function createKubernetesWorkload(
  random: SimRandom,
  kind: "StatefulSet" | "DaemonSet",
  nodeSelector: object,
): StatefulWorkload {
  const name = kind === "DaemonSet" ? DAEMON_SET : "volstatefulset";
  const image = random.pick(IMAGES);
  const labels = { app: name };
  const hasOneClaim = kind !== "StatefulSet";
  const buildSpec = ({ revision, replicas }: Deployment): object => {
    const container = {
      name: "main",
      image: `${image}:${revision}`,
      env: [
        { name: "WORKLOAD", value: name },
        { name: "REVISION", value: String(revision) },
      ],
      volumeMounts: [{ name: "data", mountPath: DATA_PATH }],
    };
    const pod = {
      nodeSelector,
      terminationGracePeriodSeconds: STOP_GRACE_SECONDS,
      securityContext: { fsGroup: 1000 },
      containers: [container],
      ...(hasOneClaim && {
        volumes: [{ name: "data", persistentVolumeClaim: { claimName: name } }],
      }),
    };
    const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: CLAIM_SPEC }];
    const fieldsByKind = {
      StatefulSet: {
        replicas,
        serviceName: name,
        podManagementPolicy: "Parallel",
        volumeClaimTemplates,
      },
      DaemonSet: {},
    };
    return {
      ...fieldsByKind[kind],
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: pod },
    };
  };
  const deleteAll = async (connection: Connection, deleted: BuiltInKind): Promise<void> => {
    const client = new KubernetesClient(connection, NAMESPACE);
    for (const { metadata } of await client.list(deleted))
      if (metadata.name.includes(name))
        await client.delete(deleted, metadata.name).catch(ignoreNotFound);
  };
  return {
    name,
    scope: hasOneClaim ? "workload" : "slot",
    waitsForData: "always",
    async deploy(connection, deployment) {
      const client = new KubernetesClient(connection, NAMESPACE);
      await client.apply("Namespace", NAMESPACE, {});
      if (hasOneClaim) await client.apply("PersistentVolumeClaim", name, { spec: CLAIM_SPEC });
      await client.apply(kind, name, { spec: buildSpec(deployment) });
    },
    interrupt: (connection) => deleteAll(connection, "Pod"),
    remove: (connection) => deleteAll(connection, kind),
    async destroy(connection) {
      await deleteAll(connection, kind);
      await deleteAll(connection, "PersistentVolumeClaim");
    },
  };
}

function ignoreNotFound(error: unknown): void {
  if (!(error instanceof KvorumError && error.code === "not-found")) throw error;
}
