import assert from "node:assert/strict";
import type { HttpResult, WorldAgent } from "../../interfaces.ts";
import { describeResult } from "../../requests.ts";
import { broken, unsure } from "../findings.ts";
import type { Decision, Finding, Via } from "../interfaces.ts";
import { hasPeers } from "../kinds.ts";
import type { Commitment, OperatedCluster } from "../site/cluster.ts";

const NODE_CHECK = "disk";
/** Covers the gossip that tells an agent about a request that was made elsewhere. */
const GOSSIP_MS = 600;
const DNS_BYTES = 4096;

/** Whether a request goes to the machine's own agent, or with `-node` to another. */
type Origin = "local" | "remote";

/** An instance whose ID is its name. Without `isAlone`, its whole node is in maintenance. */
interface Target {
  readonly owner: WorldAgent;
  readonly id: string;
  readonly isAlone: boolean;
}

interface HealthEntry {
  readonly Node: { readonly ID: string; readonly Node: string; readonly Address: string };
  readonly Checks: readonly { readonly CheckID: string; readonly Status: string }[];
}

const TRAFFIC_RULES = { endedBy: ["previous format"], methods: [] } as const;

export const LOCAL_INSTANCE_MAINTENANCE: Commitment = {
  ...TRAFFIC_RULES,
  name: "an instance in maintenance gets no traffic",
  vias: ["cli", "http"],
  prepare: (cluster, via) => drain(cluster, getInstance(cluster, `local-${via}`), "local", via),
};

export const REMOTE_INSTANCE_MAINTENANCE: Commitment = {
  ...TRAFFIC_RULES,
  name: "an instance in maintenance by -node gets no traffic",
  methods: ["Catalog.Maintain"],
  vias: ["cli", "http"],
  prepare: (cluster, via) => drain(cluster, getInstance(cluster, `remote-${via}`), "remote", via),
};

export const LOCAL_NODE_MAINTENANCE: Commitment = {
  ...TRAFFIC_RULES,
  name: "a node in maintenance gets no traffic",
  vias: "either",
  appliesTo: hasPeers,
  prepare: (cluster, via) => drain(cluster, getNode(cluster, "local"), "local", via),
};

export const REMOTE_NODE_MAINTENANCE: Commitment = {
  ...TRAFFIC_RULES,
  name: "a node in maintenance by -node gets no traffic",
  methods: ["Catalog.Maintain"],
  vias: "either",
  appliesTo: hasPeers,
  prepare: (cluster, via) => drain(cluster, getNode(cluster, "remote"), "remote", via),
};

export const LATEST_MAINTENANCE_REQUEST: Commitment = {
  ...TRAFFIC_RULES,
  name: "the latest request for maintenance decides",
  vias: "either",
  canBeMade: (site) => site.hasCurrentFormat,
  async prepare(cluster, via) {
    const { random } = cluster.site;
    const target = getInstance(cluster, "toggled");
    await define(cluster, target);
    let isDrained = false;
    const toggle = async (origin: Origin): Promise<void> => {
      isDrained = !isDrained;
      await request(cluster, target, { enable: isDrained, origin, via });
    };
    await request(cluster, target, { enable: false, origin: "remote", via });
    const judge = (result: HttpResult): Finding => judgeHealth(result, target, isDrained);
    return {
      probe: async (agent) => judge(await readHealth(agent, target)),
      watch: { path: `health/service/${target.id}`, judge },
      async revise(away) {
        if (away !== undefined) return away.includes(target.owner) ? toggle("remote") : undefined;
        // The second request comes before the agent has heard of the first.
        const origins = random.pick<readonly Origin[]>([
          ["local"],
          ["remote"],
          ["remote", "local"],
          ["local", "remote"],
        ]);
        for (const origin of origins) await toggle(origin);
      },
    };
  },
};

export const NODE_CHECKS_FIRST: Commitment = {
  name: "no instance is visible before the checks of its node",
  methods: [],
  endedBy: [],
  vias: ["http"],
  canBeMade: (site) => site.hasCurrentFormat,
  async prepare(cluster) {
    const target = getInstance(cluster, "checked");
    const check = { id: NODE_CHECK, name: NODE_CHECK, ttl: "90000h", status: "passing" };
    cluster.site.getMachine(target.owner).checks.set(NODE_CHECK, check);
    await define(cluster, target);
    const judge = (result: HttpResult): Finding => {
      const [entry] = listEntries(result, target);
      if (entry === undefined) return unsure(`it is not listed: ${describeResult(result)}`);
      const hasCheck = entry.Checks.some(({ CheckID }) => CheckID === NODE_CHECK);
      return hasCheck ? undefined : broken(`${target.id} is listed without "${NODE_CHECK}"`);
    };
    return {
      probe: async (agent) => judge(await readHealth(agent, target)),
      watch: { path: `health/service/${target.id}`, judge },
    };
  },
};

/** Returns an instance on the last machine, whose node is never in maintenance. */
function getInstance({ site }: OperatedCluster, id: string): Target {
  return { owner: site.subjects.at(-1) ?? assert.fail("There is no machine"), id, isAlone: true };
}

/** Returns a server for one origin and a client for the other, as the seed chooses. */
function getNode({ site }: OperatedCluster, origin: Origin): Target {
  const at = (site.world.plan.seed + Number(origin === "local")) % 2;
  const owner = site.subjects[at] ?? assert.fail("There are too few machines");
  return { owner, id: `${origin}-node`, isAlone: false };
}

/** Defines an instance in its agent's files, so that it returns on an empty disk too. */
async function define({ site, tokens }: OperatedCluster, { owner, id }: Target): Promise<void> {
  const { services } = site.getMachine(owner);
  if (services.has(id)) return;
  services.set(id, { name: id, port: 80, token: tokens.registrar.secret });
  await site.reload(owner);
  const isListed = async (): Promise<boolean> =>
    (await site.administer("GET", `catalog/service/${id}`)).text.includes(id);
  await site.waitFor(`${id} is in the catalog`, isListed);
}

/** Starts and ends a maintenance before the backup, as a deploy does, and starts another after it. */
async function drain(
  cluster: OperatedCluster,
  target: Target,
  origin: Origin,
  via: Via,
): Promise<Decision> {
  await define(cluster, target);
  for (const enable of [true, false]) {
    await request(cluster, target, { enable, origin, via });
    if (origin === "remote") await cluster.site.world.scheduler.sleep(GOSSIP_MS);
  }
  const judge = (result: HttpResult): Finding => judgeHealth(result, target, true);
  return {
    decide: () => request(cluster, target, { enable: true, origin, via }),
    probe: async (agent) => judge(await readHealth(agent, target)),
    watch: { path: `health/service/${target.id}`, judge },
    // DNS may lag. The invariant of discovery shows that it answers for other instances.
    async control(agent) {
      const reply = await agent.dns(`${target.id}.service.consul`, "SRV", DNS_BYTES);
      return reply?.answers?.length === 0
        ? undefined
        : unsure(`DNS on ${agent.name} has ${target.id}`);
    },
  };
}

async function request(
  { operator }: OperatedCluster,
  { owner, id, isAlone }: Target,
  { enable, origin, via }: { readonly enable: boolean; readonly origin: Origin; readonly via: Via },
): Promise<void> {
  const cli = `maint -${enable ? "enable" : "disable"}${isAlone ? ` -service=${id}` : ""}`;
  if (origin === "local") {
    const path = `agent/${isAlone ? `service/maintenance/${id}` : "maintenance"}?enable=${enable}`;
    await operator.send({ cli, http: ["PUT", path], agent: owner }, via);
    return;
  }
  const path = `catalog/maintenance/${owner.name}?enable=${enable}${isAlone ? `&service-id=${id}` : ""}`;
  await operator.send({ cli: `${cli} -node=${owner.name}`, http: ["PUT", path] }, via);
}

function readHealth(agent: WorldAgent, { id }: Target): Promise<HttpResult> {
  return agent.http("GET", `/v1/health/service/${id}`);
}

/** A restore can bring back a node that shares nothing with the machine any more. It is ignored. */
function listEntries(result: HttpResult, { owner }: Target): readonly HealthEntry[] {
  const entries = result.status === 200 ? result.json<HealthEntry[]>() : [];
  return entries.filter(
    ({ Node }) => Node.ID === owner.id || Node.Node === owner.name || Node.Address === owner.host,
  );
}

/** An instance must be listed, and have the check of its maintenance, and not only another. */
function judgeHealth(result: HttpResult, target: Target, isDrained: boolean): Finding {
  const { id, isAlone } = target;
  const entries = listEntries(result, target);
  if (entries.length === 0) return unsure(`${id} is not listed: ${describeResult(result)}`);
  const checkId = isAlone ? `_service_maintenance:${id}` : "_node_maintenance";
  const hasMaintenance = ({ Checks }: HealthEntry): boolean =>
    Checks.some(({ CheckID, Status }) => CheckID === checkId && Status === "critical");
  if (entries.every((entry) => hasMaintenance(entry) === isDrained)) return undefined;
  return broken(`${id} is listed ${isDrained ? "without its" : "with an ended"} maintenance`);
}
