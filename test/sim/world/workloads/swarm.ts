import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { SimRandom } from "../../engine/random.ts";
import { findService, readServiceRelease } from "./rows.ts";
import { SwarmClient } from "./swarm-client.ts";
import {
  buildPadding,
  type FrontEnd,
  MAX_REPLICAS,
  type Operation,
  SECOND_NS,
  type Workload,
} from "./workload.ts";

/** What distinguishes a service, in the format of the Engine API. */
interface ServiceVariant {
  readonly labels?: object;
  readonly task?: object;
  readonly order?: "start-first";
  /** Defaults to a replicated service. */
  readonly mode?: object;
  readonly ports?: readonly object[];
  readonly isJob?: true;
  /** Set if a node has room for only one replica. */
  readonly isExclusive?: true;
  readonly usesObjects?: true;
}

const NETWORK = "backend";
const ON_SSD = { Placement: { Constraints: ["node.labels.disk==ssd"] } };
const HEALTH_CHECK = { Test: ["CMD", "check"], Interval: 2 * SECOND_NS, Retries: 4 };

export function createSwarmFrontEnd(random: SimRandom, nodeMemoryBytes: number): FrontEnd {
  const Preferences = [{ Spread: { SpreadDescriptor: "node.labels.disk" } }];
  const Reservations = { MemoryBytes: Math.floor(nodeMemoryBytes * 0.6) };
  const overlap = random.pick(["forbid", "allow", "replace"]);
  const variants: Readonly<Record<string, ServiceVariant>> = {
    plain: { usesObjects: true, ports: [{ TargetPort: 80, PublishedPort: 8080 }] },
    smooth: { order: "start-first", labels: { "kvorum.rebalance": "auto" } },
    canary: { labels: { "kvorum.update.canary": "1", "kvorum.placement": "binpack" } },
    picky: { task: ON_SSD, ports: [{ TargetPort: 80 }] },
    spread: { task: { Placement: { Preferences, MaxReplicas: 1 } }, isExclusive: true },
    large: { task: { Resources: { Reservations } }, isExclusive: true },
    port: {
      ports: [{ TargetPort: 80, PublishedPort: 8081, PublishMode: "host" }],
      isExclusive: true,
    },
    everywhere: { mode: { Global: {} }, task: ON_SSD },
    batch: { mode: { ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 3 } }, isJob: true },
    sweep: { mode: { GlobalJob: {} }, isJob: true },
    scheduled: {
      mode: { ReplicatedJob: {} },
      labels: { "kvorum.schedule": "* * * * *", "kvorum.schedule.overlap": overlap },
      isJob: true,
    },
  };
  return {
    workloads: Object.entries(variants).map(([name, each]) => createService(name, each, random)),
    operations: {
      "preview a rebalance": send("GET /swarm/rebalance"),
      rebalance: send("POST /swarm/rebalance"),
      "explain a port": send("GET /swarm/why?port=8080"),
      "remove the network": send(`DELETE /networks/${NETWORK}`),
      "remove the secret": send("DELETE /secrets/password"),
    },
  };
}

function send(line: string): Operation {
  return (connection) => new SwarmClient(connection).request(line);
}

function createService(name: string, variant: ServiceVariant, random: SimRandom): Workload {
  const { isJob = false, order = "stop-first" } = variant;
  const update = {
    Order: order,
    Parallelism: random.int(3),
    FailureAction: random.pick(["pause", "continue", "rollback"]),
    Monitor: 2 * SECOND_NS,
  };
  const restart = isJob ? { Condition: "on-failure", MaxAttempts: 2 } : { Delay: SECOND_NS };
  const hasHealthCheck = !isJob && random.chance(0.5);
  const maxReplicas = variant.isExclusive ? 2 : MAX_REPLICAS;
  return {
    name,
    isJob,
    maxReplicas: variant.mode === undefined ? maxReplicas : undefined,
    operations: isJob
      ? {}
      : {
          "roll back": (connection) => new SwarmClient(connection).rollBackService(name),
          promote: send(`POST /services/${name}/promote`),
        },
    async deploy(connection, release) {
      const client = new SwarmClient(connection);
      // A path with a pattern is a problem that the overview must report.
      const route = `${name}.test${random.pick(["/a", "/a", "/a*"])}:80`;
      const ContainerSpec = {
        Image: release.image,
        Env: [`PADDING=${buildPadding(release)}`],
        StopGracePeriod: 3 * SECOND_NS,
        ...(hasHealthCheck && { Healthcheck: HEALTH_CHECK }),
        ...(variant.usesObjects && (await createObjects(client))),
      };
      await client.applyService({
        Name: name,
        Labels: {
          "com.docker.stack.namespace": name,
          ...(variant.ports && { "kvorum.route": route }),
          ...variant.labels,
        },
        Mode: variant.mode ?? { Replicated: { Replicas: release.replicas } },
        TaskTemplate: {
          ContainerSpec,
          RestartPolicy: restart,
          ...(variant.usesObjects && { Networks: [{ Target: NETWORK }] }),
          ...variant.task,
        },
        EndpointSpec: { Ports: variant.ports },
        ...(!isJob && {
          UpdateConfig: update,
          RollbackConfig: { ...update, FailureAction: "continue" },
        }),
      });
    },
    remove: (connection) => new SwarmClient(connection).removeService(name),
    readRelease: (view) => readServiceRelease(findService(view, name)),
    owns: ({ spec }) => spec.Name === name,
    isOverridden: (view) =>
      findService(view, name)?.updateStatus?.state.startsWith("rollback") === true,
  };
}

/** Creates a network, a secret and a config, and returns the container's references to them. */
async function createObjects(client: SwarmClient): Promise<object> {
  const ensure = async (table: string, Name: string, spec: object): Promise<string> => {
    try {
      return (await client.request<{ ID: string }>(`GET /${table}/${Name}`)).ID;
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
      return (await client.request<{ ID: string }>(`POST /${table}/create`, { Name, ...spec })).ID;
    }
  };
  await ensure("networks", NETWORK, { Driver: "overlay" });
  const SecretID = await ensure("secrets", "password", { Data: btoa("secret") });
  const ConfigID = await ensure("configs", "settings", { Data: btoa("config") });
  const File = { Name: "file", UID: "0", GID: "0", Mode: 0o444 };
  return {
    Secrets: [{ SecretID, SecretName: "password", File }],
    Configs: [{ ConfigID, ConfigName: "settings", File }],
  };
}
