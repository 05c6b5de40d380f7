import type { WorldAgent } from "../../interfaces.ts";
import { judgeText } from "../findings.ts";
import type { Via } from "../interfaces.ts";
import { SERVICE } from "../site/applications.ts";
import type { Commitment, OperatedCluster } from "../site/cluster.ts";
import type { Request } from "../site/operator.ts";
import { WEBHOOK } from "../site/site.ts";

export const EDITED = "edited";

/** A kind of named object. No name is part of another. */
interface ObjectKind extends Pick<Commitment, "name" | "methods" | "appliesTo"> {
  readonly vias?: Commitment["vias"];
  /** A read below `/v1/` whose response has the names. */
  readonly list: string;
  create(name: string, cluster: OperatedCluster): Request;
  /** Gives the new object the label `EDITED`, if objects of this kind can be edited. */
  edit?(name: string, cluster: OperatedCluster): Promise<unknown>;
  remove(name: string, cluster: OperatedCluster): Request | Promise<Request>;
}

/**
 * Defines the promise that a created object stays, and a removed one stays away. One list shows
 * both, so each is the control of the other.
 */
export function defineObjects({
  list,
  create,
  edit,
  remove,
  vias = "either",
  ...rest
}: ObjectKind): Commitment {
  return {
    ...rest,
    vias,
    endedBy: ["restored data"],
    async prepare(cluster, via) {
      const { site, operator } = cluster;
      const [kept, removed] = [`kept-${via}`, `removed-${via}`];
      const { text } = await site.administer("GET", list);
      if (text.includes(kept)) await operator.send(await remove(kept, cluster), "http");
      if (!text.includes(removed)) await operator.send(create(removed, cluster), "http");
      return {
        async decide() {
          await operator.send(create(kept, cluster), via);
          await edit?.(kept, cluster);
          await operator.send(await remove(removed, cluster), via);
        },
        probe: (agent) =>
          judgeText(agent, list, { has: edit ? [kept, EDITED] : [kept], lacks: [removed] }),
      };
    },
  };
}

export const EXTERNAL_SERVICES = defineObjects({
  name: "an external service stays registered, or deregistered",
  methods: ["Catalog.Register", "Catalog.Deregister"],
  list: "catalog/service/external",
  create: (ID) => ({
    cli: `catalog register -name=external -id=${ID} -node=appliance -address=10.9.9.9 -port=80`,
    http: [
      "PUT",
      "catalog/register",
      { Node: "appliance", Address: "10.9.9.9", Service: { ID, Service: "external" } },
    ],
  }),
  remove: (ServiceID) => ({
    cli: `catalog deregister -node=appliance -id=${ServiceID}`,
    http: ["PUT", "catalog/deregister", { Node: "appliance", ServiceID }],
  }),
});

export const CONFIG_ENTRIES = defineObjects({
  name: "a config entry stays written, or deleted",
  methods: ["ConfigEntry.Apply", "ConfigEntry.Delete"],
  list: "config/service-defaults",
  create(Name, { operator }) {
    const entry = { Kind: "service-defaults", Name };
    const file = operator.writeFile("entry.json", JSON.stringify(entry));
    return { cli: `config write ${file}`, http: ["PUT", "config", entry] };
  },
  remove: (name) => ({
    cli: `config delete -kind service-defaults -name ${name}`,
    http: ["DELETE", `config/service-defaults/${name}`],
  }),
});

export const RECEIVERS = defineObjects({
  name: "a receiver of notifications stays set, or removed",
  methods: ["Notify.SetReceiver", "Notify.DeleteReceiver"],
  list: "notify",
  create: (name) => ({
    cli: `notify set --type webhook --url ${WEBHOOK} --delay 1h ${name}`,
    http: ["PUT", `notify/receiver/${name}`, { Type: "webhook", URL: WEBHOOK, Delay: "1h" }],
  }),
  remove: (name) => ({ cli: `notify rm ${name}`, http: ["DELETE", `notify/receiver/${name}`] }),
});

export const ENDED_SILENCE: Commitment = {
  name: "an ended silence stays ended",
  methods: ["Notify.SetSilence", "Notify.DeleteSilence"],
  endedBy: ["restored data"],
  vias: "either",
  async prepare({ site, operator }, via) {
    const silence = (match: string): Promise<unknown> =>
      site.administer("PUT", `notify/silence/${match}`, { Duration: "24h" });
    await silence("printer");
    const request = {
      cli: "notify unsilence printer",
      http: ["DELETE", "notify/silence/printer"],
    } as const;
    return {
      decide: async () => void (await operator.send(request, via)),
      probe: (agent) => judgeText(agent, "notify", { has: ["Silences"], lacks: ["printer"] }),
    };
  },
};

export const PREPARED_QUERIES: Commitment = {
  name: "a prepared query stays edited, or deleted",
  methods: ["Query.Create", "Query.Update", "Query.Delete"],
  endedBy: ["restored data"],
  vias: ["http"],
  async prepare({ site }) {
    const stored = (await site.administer("GET", "query")).json<{ ID: string; Name: string }[]>();
    const ensure = async (Name: string): Promise<string> => {
      const body = { Name, Service: { Service: "before" } };
      const query = stored.find((each) => each.Name === Name);
      return (query ?? (await site.administer("POST", "query", body)).json<{ ID: string }>()).ID;
    };
    const [edited, deleted] = [await ensure("edited"), await ensure("deleted")];
    return {
      async decide() {
        await site.administer("PUT", `query/${edited}`, {
          Name: "edited",
          Service: { Service: "after" },
        });
        await site.administer("DELETE", `query/${deleted}`);
      },
      probe: (agent) => judgeText(agent, "query", { has: ["after"], lacks: ["deleted"] }),
    };
  },
};

export const AUTOPILOT_SETTINGS: Commitment = {
  name: "a setting of autopilot stays",
  methods: ["Operator.AutopilotSetConfig"],
  endedBy: ["restored data"],
  vias: "either",
  async prepare({ site, operator }, via) {
    const path = "operator/autopilot/configuration";
    const MaxTrailingLogs = 7_000 + site.nextSerial();
    return {
      async decide() {
        const stored = (await site.administer("GET", path)).json<object>();
        // Another cluster's snapshot brings the default, with which a new server takes 10 s to vote.
        const body = { ...stored, MaxTrailingLogs, ServerStabilizationTime: "200ms" };
        const flags = `-max-trailing-logs=${MaxTrailingLogs} -server-stabilization-time=200ms`;
        const cli = `operator autopilot set-config ${flags}`;
        await operator.send({ cli, http: ["PUT", path, body] }, via);
      },
      probe: (agent) => judgeText(agent, path, { has: [`"MaxTrailingLogs":${MaxTrailingLogs}`] }),
    };
  },
};

export const DEREGISTERED_INSTANCE = defineDeregistration(
  { name: "an instance that its agent has deregistered stays away", methods: [] },
  (id, { site }) => ({
    cli: `services deregister -id=${id}`,
    http: ["PUT", `agent/service/deregister/${id}`],
    agent: site.subjects.at(-1) ?? site.pickServer(),
  }),
);

export const PERMANENT_DEREGISTRATION = defineDeregistration(
  {
    name: "an instance that was deregistered from the catalog stays away",
    methods: ["Catalog.Deregister"],
  },
  (ServiceID, { site }) => {
    const Node = site.subjects.at(-1)?.name;
    const http = ["PUT", "catalog/deregister", { Node, ServiceID }] as const;
    return { cli: `catalog deregister -node=${Node} -id=${ServiceID}`, http };
  },
);

/** Defines a promise about an instance on the last machine. */
function defineDeregistration(
  { name, methods }: Pick<Commitment, "name" | "methods">,
  remove: (id: string, cluster: OperatedCluster) => Request,
): Commitment {
  const prepare = async (cluster: OperatedCluster, via: Via) => {
    const { site, operator, tokens } = cluster;
    const id = `gone-from-${methods.length > 0 ? "catalog" : "agent"}`;
    const owner = site.subjects.at(-1) ?? site.pickServer();
    const token = tokens.registrar.secret;
    await site.call(owner, "PUT", "agent/service/register", { body: { Name: id }, token });
    return {
      async decide() {
        await operator.send(remove(id, cluster), via);
        // A restore before the agent has heard of it would undo the decision.
        const hasDropped = (): boolean =>
          !owner.running?.local?.services().some((each) => each.id === id);
        await site.waitFor(`${owner.name} drops ${id}`, hasDropped);
      },
      probe: (agent: WorldAgent) => judgeText(agent, `catalog/node/${owner.name}`, { lacks: [id] }),
      control: (agent: WorldAgent) =>
        judgeText(agent, `catalog/node/${owner.name}`, { has: [SERVICE] }),
    };
  };
  return { name, methods, endedBy: ["restored data"], vias: "either", prepare };
}
