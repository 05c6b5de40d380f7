import type { WorldAgent } from "../../interfaces.ts";
import { describeResult } from "../../requests.ts";
import { REPLACED_ACLS } from "../endings.ts";
import { judgeRead, judgeStatus, judgeText, unsure } from "../findings.ts";
import type { Finding } from "../interfaces.ts";
import { isSwarm, TLS_KIND } from "../kinds.ts";
import type { Commitment } from "../site/cluster.ts";
import type { Site } from "../site/site.ts";
import { readSwarmInfo } from "../site/swarm.ts";
import { defineObjects, EDITED } from "./objects.ts";
import { waitForReplication } from "./revocations.ts";

const IMAGE = "sim/serve";
const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts";
const TEN_YEARS_SECONDS = 315_360_000;

interface Inspected<Spec = object> {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: Spec;
}

export const SECRETS = defineData("secret", ["Secret.Create", "Secret.Update", "Secret.Remove"]);
export const CONFIGS = defineData("config", ["Config.Create", "Config.Update", "Config.Remove"]);

function defineData(kind: "secret" | "config", methods: Commitment["methods"]): Commitment {
  return defineObjects({
    name: `a ${kind} stays created, or removed`,
    methods,
    appliesTo: isSwarm,
    list: `engine/${kind}s`,
    create: (Name, { operator }) => ({
      cli: `${kind} create ${Name} ${operator.writeFile("data", "data")}`,
      http: ["POST", `engine/${kind}s/create`, { Name, Data: btoa("data") }],
    }),
    async edit(name, { site }) {
      const path = `engine/${kind}s/${name}`;
      const { Version, Spec } = (await site.administer("GET", path)).json<Inspected>();
      const edited = { ...Spec, Labels: { [EDITED]: "yes" } };
      await site.administer("POST", `${path}/update?version=${Version.Index}`, edited);
    },
    remove: (name) => ({ cli: `${kind} rm ${name}`, http: ["DELETE", `engine/${kind}s/${name}`] }),
  });
}

export const NETWORKS = defineObjects({
  name: "a network stays created, or removed",
  methods: ["Network.Create", "Network.Remove", "Network.Prune"],
  vias: ["cli", "http"],
  appliesTo: isSwarm,
  list: "engine/networks",
  create: (Name) => ({
    cli: `network create --driver overlay --label ${Name} ${Name}`,
    http: ["POST", "engine/networks/create", { Name, Driver: "overlay", Labels: { [Name]: "" } }],
  }),
  remove(name) {
    const filters = encodeURIComponent(JSON.stringify({ label: [name] }));
    return {
      cli: `network rm ${name}`,
      http: ["POST", `engine/networks/prune?filters=${filters}`],
    };
  },
});

export const SERVICES = defineObjects({
  name: "a service stays created, or removed",
  methods: ["Service.Create", "Service.Remove"],
  appliesTo: isSwarm,
  list: "engine/services",
  create: (name) => ({
    cli: `service create --detach --replicas 0 --name ${name} ${IMAGE}`,
    http: ["POST", "engine/services/create", buildService(name, 0)],
  }),
  remove: (name) => ({ cli: `service rm ${name}`, http: ["DELETE", `engine/services/${name}`] }),
});

function buildService(Name: string, Replicas: number): object {
  return {
    Name,
    TaskTemplate: { ContainerSpec: { Image: IMAGE } },
    Mode: { Replicated: { Replicas } },
  };
}

export const SCALED_TO_ZERO: Commitment = {
  name: "a service that was scaled to zero starts no task",
  methods: ["Service.Update"],
  endedBy: ["restored data"],
  vias: "either",
  appliesTo: isSwarm,
  async prepare({ site, operator }, via) {
    const getUpdate = async (replicas: number) => {
      const { Version } = (
        await site.administer("GET", "engine/services/scaled")
      ).json<Inspected>();
      const path = `engine/services/scaled/update?version=${Version.Index}`;
      return ["POST", path, buildService("scaled", replicas)] as const;
    };
    const exists = (await site.administer("GET", "engine/services")).text.includes('"scaled"');
    if (exists) await site.administer(...(await getUpdate(1)));
    else await site.administer("POST", "engine/services/create", buildService("scaled", 1));
    return {
      async decide() {
        await operator.send(
          { cli: "service scale --detach scaled=0", http: await getUpdate(0) },
          via,
        );
        await waitUntilIdle(site, "scaled");
      },
      probe: (agent) => judgeIdle(agent, "scaled"),
      control: (agent) => judgeText(agent, "engine/services/scaled", { has: ['"Replicas":0'] }),
    };
  },
};

export const STOPPED_PROJECT: Commitment = {
  name: "a stopped Compose service starts no task",
  methods: ["Workload.Apply", "Service.SetRunState"],
  endedBy: ["restored data"],
  vias: "either",
  appliesTo: isSwarm,
  async prepare({ site, operator }, via) {
    const project = { name: "shop", services: { app: { image: IMAGE, network_mode: "none" } } };
    const file = operator.writeFile("shop/compose.yaml", JSON.stringify(project));
    await operator.run(`compose --file ${file} up --detach`);
    const { ID } = (await site.administer("GET", "engine/services/shop_app")).json<Inspected>();
    return {
      async decide() {
        const http = ["POST", "workload/run-state", { serviceIds: [ID], action: "stop" }] as const;
        await operator.send({ cli: `compose --file ${file} stop`, http }, via);
        await waitUntilIdle(site, "shop_app");
      },
      probe: (agent) => judgeIdle(agent, "shop_app"),
      control: (agent) => judgeText(agent, "engine/services/shop_app", { has: [ID] }),
    };
  },
};

function judgeIdle(agent: WorldAgent, service: string): Promise<Finding> {
  const filters = JSON.stringify({ service: [service], "desired-state": ["running"] });
  return judgeRead(agent, `engine/tasks?filters=${encodeURIComponent(filters)}`, (result) =>
    result.text.trim() === "[]" ? undefined : `${service} has a task: ${describeResult(result)}`,
  );
}

function waitUntilIdle(site: Site, service: string): Promise<void> {
  return site.waitFor(
    `${service} stops`,
    async () => !(await judgeIdle(site.pickServer(), service)),
  );
}

export const DRAINED_NODE: Commitment = {
  name: "a drained node stays drained",
  methods: ["Node.Update"],
  endedBy: ["restored data"],
  vias: "either",
  appliesTo: isSwarm,
  async prepare({ site, operator }, via) {
    const { NodeID } = await readSwarmInfo(site, site.subjects[0] ?? site.pickServer());
    const path = `engine/nodes/${NodeID}`;
    const getUpdate = async (Availability: string) => {
      const { Version, Spec } = (await site.administer("GET", path)).json<Inspected>();
      return [
        "POST",
        `${path}/update?version=${Version.Index}`,
        { ...Spec, Availability },
      ] as const;
    };
    await site.administer(...(await getUpdate("active")));
    return {
      async decide() {
        const cli = `node update --availability drain ${NodeID}`;
        await operator.send({ cli, http: await getUpdate("drain") }, via);
      },
      probe: (agent) => judgeText(agent, path, { has: ['"Availability":"drain"'] }),
    };
  },
};

export const RESTRICTED_ACCESS: Commitment = {
  name: "administration stays restricted",
  methods: ["Cluster.Restrict"],
  endedBy: [],
  vias: "either",
  // A swarm is always restricted, and the other kinds stand for clusters that never had workloads.
  appliesTo: (kind) => kind === TLS_KIND,
  async prepare({ site, operator }, via) {
    await site.administer("POST", "engine/swarm/restrict?enabled=false");
    const http = ["POST", "engine/swarm/restrict?enabled=true"] as const;
    return {
      decide: async () =>
        void (await operator.send({ cli: "swarm update --restrict-access", http }, via)),
      // All simulated callers are administrators, so only the leader's state shows the setting.
      async probe() {
        const leader = site.world.leader();
        if (leader === undefined) return unsure("there is no leader");
        const { server } = leader;
        return judgeRead(leader, "catalog/nodes", () =>
          server?.state.workloads.cluster().value?.restricted ? undefined : "it is not restricted",
        );
      },
    };
  },
};

export const KUBERNETES_BINDING = defineKubernetesRevocation(
  "a deleted Kubernetes binding stays revoked",
  "unbound",
  `${RBAC}/clusterrolebindings/unbound`,
);

export const KUBERNETES_ACCOUNT = defineKubernetesRevocation(
  "a deleted Kubernetes service account stays revoked",
  "deleted",
  `${ACCOUNTS}/deleted`,
);

/** Defines the promise that an account has no access after the object at `path` is deleted. */
function defineKubernetesRevocation(name: string, account: string, path: string): Commitment {
  return {
    name,
    methods: ["Kubernetes.Enable", "Kubernetes.Write", "Kubernetes.Delete"],
    endedBy: REPLACED_ACLS,
    // Users send these requests with kubectl.
    vias: ["http"],
    appliesTo: isSwarm,
    canBeMade: (site) => site.hasCurrentFormat,
    async prepare({ site }) {
      await site.administer("PUT", "kubernetes/credentials");
      const revoked = await createViewer(site, account);
      let current = await createViewer(site, `${account}-peer`);
      const listPods = (agent: WorldAgent, token: string) =>
        (agent.server ? agent : (site.world.leader() ?? agent)).kubernetes(
          "GET",
          "/api/v1/namespaces/default/pods",
          { token },
        );
      return {
        async decide() {
          await callKubernetes(site, "DELETE", path);
          await waitForReplication(site);
        },
        probe: async (agent) =>
          judgeStatus("its token", await listPods(agent, revoked), {
            kept: [401, 403],
            broken: [200],
          }),
        async control(agent) {
          const result = await listPods(agent, current);
          // A snapshot without the namespace takes its accounts away.
          if (result.status === 401) current = await createViewer(site, `${account}-peer`);
          return judgeStatus("another account", result, { kept: [200], broken: [] });
        },
      };
    },
  };
}

/** Creates a service account that may read all namespaces, unless it exists. Returns a token. */
async function createViewer(site: Site, name: string): Promise<string> {
  await callKubernetes(site, "POST", ACCOUNTS, { metadata: { name } });
  await callKubernetes(site, "POST", `${RBAC}/clusterrolebindings`, {
    metadata: { name },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "view" },
    subjects: [{ kind: "ServiceAccount", name, namespace: "default" }],
  });
  const request = { spec: { expirationSeconds: TEN_YEARS_SECONDS } };
  return JSON.parse(await callKubernetes(site, "POST", `${ACCOUNTS}/${name}/token`, request)).status
    .token;
}

/** Repeats a request until it succeeds, or its object already exists. Returns the body. */
async function callKubernetes(
  site: Site,
  method: string,
  path: string,
  body?: object,
): Promise<string> {
  let text = "";
  await site.waitFor(`${method} ${path} succeeds`, async () => {
    const result = await site.pickServer().kubernetes(method, path, { body });
    text = result.text;
    return [200, 201, 409].includes(result.status);
  });
  return text;
}
