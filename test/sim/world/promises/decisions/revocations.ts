// Each control presents a current credential, so that a refusal cannot have another reason.
import assert from "node:assert/strict";
import {
  type CertificateKeyPair,
  type JoinToken,
  parseJoinToken,
} from "../../../../../src/lib/pki/index.ts";
import { defineCases } from "../../cases.ts";
import type { WorldAgent } from "../../interfaces.ts";
import { REPLACED_ACLS } from "../endings.ts";
import { ALLOWED, broken, DENIED, judgeAccess, judgeStatus, unsure } from "../findings.ts";
import type { Decision, Finding, Via } from "../interfaces.ts";
import { demandsCertificates, hasAcls, hasGossipKey, isSwarm } from "../kinds.ts";
import type { Commitment, OperatedCluster, RevocationRecorder } from "../site/cluster.ts";
import { acceptsCertificate, acceptsGossipKey, tryJoin } from "../site/outsider.ts";
import { readCertificate, type Site, TOKEN_TTL_MS } from "../site/site.ts";
import { inspectSwarm, readJoinAddress, removeNode, replaceJoinToken } from "../site/swarm.ts";
import type { Token } from "../site/tokens.ts";

const countToken = defineCases("year/revoked tokens", ["application-token-rotations"]);
const countGossipKey = defineCases("year/revoked gossip keys", ["gossip-key-rotations"]);
const countCertificate = defineCases("year/revoked certificates", ["ca-rotations"]);
const countJoinSecret = defineCases("year/revoked join secrets", ["join-token-rotations"]);

export const SECRET_KEY = "shop/secrets/password";
export const READER_RULES = 'key_prefix "shop/" { policy = "read" }';
/** Docker's message for a wrong secret, which shows that the request has reached the leader. */
const JOIN_REFUSAL = "A valid join token is necessary";

const REVOKED_TOKEN: Commitment = {
  name: "a deleted token stays revoked",
  methods: ["Acl.Write", "Acl.Delete"],
  endedBy: REPLACED_ACLS,
  vias: ["cli", "http"],
  appliesTo: hasAcls,
  async prepare(cluster, via) {
    const { site, tokens } = cluster;
    const token = tokens.getDisposable(`revoked-${via}`, READER_RULES);
    const accessor = await tokens.ensure(token);
    return {
      ...refuseToken(cluster, token),
      async decide() {
        await tokens.delete(accessor, via);
        await site.world.scheduler.sleep(TOKEN_TTL_MS);
      },
    };
  },
};

/**
 * Expects the leader to refuse a token, and once the cluster has settled, the agents too. Without a
 * server, they may use their caches.
 */
export function refuseToken({ site }: OperatedCluster, { secret, purpose }: Token): Decision {
  let hasAskedAll = false;
  const ask = async (agent: WorldAgent, path: string): Promise<Finding> => {
    const result = await agent.http("GET", path, { token: secret });
    return judgeStatus(`on ${agent.name}, a revoked token of ${purpose}`, result, DENIED);
  };
  return {
    async probe(agent, isSettled) {
      if (!isSettled) return ask(agent, "/v1/acl/token/self");
      const asked = hasAskedAll ? [agent] : site.running;
      const findings = await Promise.all(asked.map((each) => ask(each, "/v1/agent/services")));
      hasAskedAll = true;
      countToken();
      return findings.find((finding) => finding !== undefined);
    },
    control: (agent) => judgeOperatorAccess(site, agent),
  };
}

export async function judgeOperatorAccess(site: Site, agent: WorldAgent): Promise<Finding> {
  const access = { key: SECRET_KEY, token: site.world.managementToken, owner: "the operator" };
  const finding = await judgeAccess(agent, access, ALLOWED);
  return finding && unsure(finding.text);
}

export const REMOVED_GOSSIP_KEY: Commitment = {
  name: "a removed gossip key stays refused",
  methods: ["Operator.Keyring"],
  endedBy: [],
  vias: "either",
  appliesTo: hasGossipKey,
  async prepare(cluster, via) {
    const { site } = cluster;
    return {
      ...refuseGossipKey(site, site.gossipKey),
      decide: () => replaceGossipKey(cluster, via),
    };
  },
};

export async function replaceGossipKey(
  { site, operator }: OperatedCluster,
  via?: Via,
): Promise<void> {
  const next = site.generateGossipKey();
  const agent = site.random.pick(site.running);
  const steps = [
    ["install", "POST", next],
    ["use", "PUT", next],
    ["remove", "DELETE", site.gossipKey],
  ] as const;
  for (const [flag, method, Key] of steps) {
    const http = [method, "operator/keyring", { Key }] as const;
    await operator.send({ cli: `keyring -${flag}=${Key}`, http, agent }, via);
  }
  site.gossipKey = next;
}

export function refuseGossipKey(site: Site, key: string): Decision {
  let hasAskedAll = false;
  /** An agent that was off learns of the removal only when it has reached the cluster again. */
  let uninformed = site.absent;
  const ask = async (agent: WorldAgent): Promise<Finding> => {
    if (await acceptsGossipKey(site, agent, key))
      return (agent === uninformed ? unsure : broken)(`${agent.name} accepts it`);
    return undefined;
  };
  return {
    async probe(agent, isSettled) {
      const asked = isSettled && !hasAskedAll ? site.running : [agent];
      hasAskedAll ||= isSettled;
      if (isSettled && uninformed !== site.absent) uninformed = undefined;
      countGossipKey();
      return (await Promise.all(asked.map(ask))).find((finding) => finding !== undefined);
    },
    async control(agent) {
      const isAccepted = await acceptsGossipKey(site, agent, site.gossipKey);
      return isAccepted ? undefined : unsure(`${agent.name} refuses the current gossip key`);
    },
  };
}

export const REVOKED_CERTIFICATE: Commitment = {
  name: "a certificate of a replaced CA stays refused",
  methods: [],
  endedBy: [],
  vias: [],
  appliesTo: demandsCertificates,
};

export const REMOVED_NODE: Commitment = {
  name: "the certificate of a removed node stays refused",
  methods: ["Swarm.Admit", "Node.Remove"],
  endedBy: [],
  vias: "either",
  appliesTo: isSwarm,
  async prepare(cluster, via) {
    const { site } = cluster;
    const token = parseToken((await inspectSwarm(site)).JoinTokens.Worker);
    const node = await tryJoin(site, await readJoinAddress(site, site.pickServer()), token);
    if (typeof node === "string") return site.fail("join command", node);
    return {
      ...refuseCertificate(site, node, "the removal of its node"),
      async decide() {
        await removeNode(cluster, node.nodeId, via);
        await waitForReplication(site);
      },
    };
  },
};

/** Gives the followers time to apply what the leader has acknowledged. */
export function waitForReplication({ world }: Site): Promise<void> {
  return world.scheduler.sleep(200);
}

export function refuseCertificate(
  site: Site,
  revoked: CertificateKeyPair,
  reason: string,
): Decision {
  const pickServer = (agent: WorldAgent): WorldAgent => (agent.server ? agent : site.pickServer());
  return {
    async probe(agent, isSettled) {
      if (!isSettled && agent.server === undefined) return unsure(`${agent.name} is no server`);
      const server = pickServer(agent);
      countCertificate();
      if (!(await acceptsCertificate(site, server, revoked))) return undefined;
      return broken(`${server.name} accepts a certificate from before ${reason}`);
    },
    async control(agent) {
      const server = pickServer(agent);
      const isAccepted = await acceptsCertificate(site, server, readCertificate(agent));
      return isAccepted ? undefined : unsure(`${server.name} refuses a current certificate`);
    },
  };
}

export const REPLACED_JOIN_TOKEN: Commitment = {
  name: "a replaced join token stays refused",
  methods: ["Cluster.Update"],
  endedBy: [],
  vias: "either",
  appliesTo: isSwarm,
  async prepare(cluster, via) {
    const { site } = cluster;
    const { JoinTokens } = await inspectSwarm(site);
    const refusal = refuseJoinToken(cluster, JoinTokens.Worker, "its rotation");
    return { ...refusal, decide: () => replaceJoinToken(cluster, "Worker", via) };
  },
};

/**
 * Combines the secret with the current CA's digest, which every worker knows, and sends it to the
 * address that a manager prints. Only the leader's own refusal counts, so it needs no control.
 */
export function refuseJoinToken(cluster: OperatedCluster, token: string, reason: string): Decision {
  const { site } = cluster;
  const { secret } = parseToken(token);
  return {
    async probe(agent, isSettled) {
      const manager = agent.server || !isSettled ? agent : site.pickServer();
      const swarm = await manager.http("GET", "/v1/engine/swarm");
      if (swarm.status !== 200) return unsure(`${manager.name} does not show the join tokens`);
      const { digest } = parseToken(
        swarm.json<{ JoinTokens: { Worker: string } }>().JoinTokens.Worker,
      );
      const address = isSettled ? await readJoinAddress(site, manager) : `${manager.host}:2377`;
      const answer = await tryJoin(site, address, { digest, secret });
      if (typeof answer !== "string") {
        await removeNode(cluster, answer.nodeId, "http");
        return broken(`a join secret from before ${reason} is admitted`);
      }
      countJoinSecret();
      if (answer.includes(JOIN_REFUSAL)) return undefined;
      return unsure(`the join command of ${manager.name} names ${address}: ${answer}`);
    },
  };
}

function parseToken(token: string): JoinToken {
  return parseJoinToken(token) ?? assert.fail("Malformed join token");
}

/** The promises to which events add decisions. */
export const REVOCATIONS: readonly Commitment[] = [
  REVOKED_TOKEN,
  REMOVED_GOSSIP_KEY,
  REVOKED_CERTIFICATE,
  REMOVED_NODE,
  REPLACED_JOIN_TOKEN,
];

export const REVOCATION_RECORDER: RevocationRecorder = {
  recordToken: (cluster, token) => cluster.ledger.add(REVOKED_TOKEN, refuseToken(cluster, token)),
  recordCertificate: ({ site, ledger }, certificate) =>
    ledger.add(REVOKED_CERTIFICATE, refuseCertificate(site, certificate, "a CA rotation")),
};
