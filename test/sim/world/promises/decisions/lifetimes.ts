import type { WorldAgent } from "../../interfaces.ts";
import { describeResult } from "../../requests.ts";
import { REPLACED_ACLS } from "../endings.ts";
import { broken, unsure } from "../findings.ts";
import type { Decision } from "../interfaces.ts";
import { hasAcls } from "../kinds.ts";
import type { Commitment, OperatedCluster } from "../site/cluster.ts";
import { createSession } from "./keys.ts";

/** Each outlasts a few events. A token cannot have less than a minute, or a session than 10 s. */
const LIFETIMES_MS = { key: 15_000, session: 10_000, token: 60_000 } as const;
/** How much later than its lifetime a key may expire after its leader's start or a restore. */
const LATE_MS = 6_000;

export const KEY_EXPIRES: Commitment = {
  name: "a key expires, and not early",
  methods: ["KV.Apply"],
  endedBy: ["restored data"],
  vias: "either",
  async prepare(cluster, via) {
    const { site, operator } = cluster;
    const [key, lifetime] = [`lifetimes/${site.nextSerial()}`, `${LIFETIMES_MS.key}ms`];
    const earliestMs = site.world.scheduler.now + LIFETIMES_MS.key;
    const cli = `kv put -expires-after=${lifetime} ${key} value`;
    await operator.send(
      { cli, http: ["PUT", `kv/${key}?expires-after=${lifetime}`, "value"] },
      via,
    );
    return expectEnd(cluster, { path: `kv/${key}`, earliestMs, maxMs: LIFETIMES_MS.key + LATE_MS });
  },
};

export const SESSION_EXPIRES: Commitment = {
  name: "a session expires, and not early",
  methods: ["Session.Create"],
  endedBy: ["restored data", "renamed node"],
  vias: ["http"],
  async prepare(cluster) {
    const { site } = cluster;
    const earliestMs = site.world.scheduler.now + LIFETIMES_MS.session;
    const path = `session/info/${await createSession(site, `${LIFETIMES_MS.session}ms`)}`;
    return expectEnd(cluster, { path, earliestMs, maxMs: 2 * LIFETIMES_MS.session + LATE_MS });
  },
};

interface Lifetime {
  /** A read that shows the object. */
  readonly path: string;
  readonly earliestMs: number;
  /** The longest that it may last under one leader, without a restore. */
  readonly maxMs: number;
}

function expectEnd({ site, backups }: OperatedCluster, lifetime: Lifetime): Decision {
  const { world } = site;
  const { scheduler } = world;
  const getTenure = (): string => {
    const { term, configuration } = world.leader()?.server?.raft.status() ?? {};
    return `${configuration?.epoch} ${term} ${backups.restores}`;
  };
  let tenure = { name: getTenure(), sinceMs: scheduler.now };
  let hasEnded = false;
  return {
    isSpent: () => hasEnded,
    async probe(agent) {
      const askedMs = scheduler.now;
      const result = await agent.http("GET", `/v1/${lifetime.path}`);
      if (result.status !== 200 && result.status !== 404) return unsure(describeResult(result));
      if (tenure.name !== getTenure()) tenure = { name: getTenure(), sinceMs: scheduler.now };
      if (result.status === 404 || result.text.trim() === "[]") {
        hasEnded = true;
        const earlyMs = Math.ceil(lifetime.earliestMs - scheduler.now);
        return earlyMs > 0 ? broken(`it has ended ${earlyMs} ms early`) : undefined;
      }
      return askedMs - tenure.sinceMs > lifetime.maxMs ? broken("it still exists") : undefined;
    },
  };
}

export const TOKEN_EXPIRES: Commitment = {
  name: "a token expires, and not early",
  methods: ["Acl.Write"],
  endedBy: REPLACED_ACLS,
  vias: "either",
  appliesTo: hasAcls,
  async prepare({ site, operator }, via) {
    const ExpirationTTL = `${LIFETIMES_MS.token}ms`;
    const cli = `acl token create -format=json -service-identity=job -expires-ttl=${ExpirationTTL}`;
    const output = await operator.send({ cli, http: ["PUT", "acl/token", { ExpirationTTL }] }, via);
    const created: { SecretID: string; ExpirationTime: string } = JSON.parse(output);
    const endMs = Date.parse(created.ExpirationTime);
    let hasEnded = false;
    return {
      isSpent: () => hasEnded,
      async probe(agent: WorldAgent) {
        const askedMs = site.wallMs;
        const result = await agent.http("GET", "/v1/acl/token/self", { token: created.SecretID });
        if (result.status === 200) return askedMs > endMs ? broken("it still works") : undefined;
        if (result.status !== 403) return unsure(describeResult(result));
        hasEnded = true;
        return site.wallMs < endMs
          ? broken(`it has ended ${endMs - site.wallMs} ms early`)
          : undefined;
      },
    };
  },
};
