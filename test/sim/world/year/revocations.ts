import assert from "node:assert/strict";
import { type CertificateKeyPair, parseJoinToken } from "../../../../src/lib/pki/index.ts";
import { defineCases } from "../cases.ts";
import type { WorldAgent } from "../interfaces.ts";
import { describeResult } from "../requests.ts";
import { acceptsCertificate, acceptsGossipKey, tryJoin } from "./probes.ts";
import { readTlsFile, type Site } from "./site.ts";
import { inspectSwarm, readJoinAddress } from "./swarm.ts";

const countToken = defineCases("year/revoked tokens", ["application-token-rotations"]);
const countGossipKey = defineCases("year/revoked gossip keys", ["gossip-key-rotations"]);
const countCertificate = defineCases("year/revoked certificates", ["ca-rotations"]);
const countJoinSecret = defineCases("year/revoked join secrets", ["join-token-rotations"]);
const countJoinAddress = defineCases("year/join commands", ["year", "swarm"]);

const RULE = "revocation";
const WRONG_SECRET = "0".repeat(25);
/** Docker's message for a wrong secret, which shows that the request has reached the leader. */
const JOIN_REFUSAL = "A valid join token is necessary";

/**
 * The credentials that must no longer work. Each probe also presents the current credential, so
 * that a refusal cannot have another reason.
 */
export class Revocations {
  /** The purpose of each token, by its secret. */
  readonly tokens = new Map<string, string>();
  readonly gossipKeys: string[] = [];
  /** The reason for the revocation of each certificate. */
  readonly certificates = new Map<CertificateKeyPair, string>();
  /** The reason for the revocation of each join token. */
  readonly joinTokens = new Map<string, string>();
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  addToken(purpose: string, secret: string): void {
    this.tokens.set(secret, purpose);
  }

  /** Presents every revoked credential to the cluster, and fails the seed if one is accepted. */
  async expectRefused(after: string): Promise<void> {
    const site = this.#site;
    const server = site.random.pick(site.runningServers);
    const accepted =
      (await this.#findToken()) ??
      (await this.#findGossipKey()) ??
      (await this.#findCertificate(server)) ??
      (await this.#findJoinSecret(server, after));
    if (accepted !== undefined) site.fail(RULE, `after ${after}, ${accepted}`);
  }

  /** Presents the newest token to every agent, and the others to one each. */
  async #findToken(): Promise<string | undefined> {
    const { running, random } = this.#site;
    const newest = [...this.tokens.keys()].at(-1);
    for (const [token, purpose] of this.tokens)
      for (const agent of token === newest ? running : [random.pick(running)]) {
        const result = await agent.http("GET", "/v1/agent/services", { token });
        if (result.status !== 403)
          return `${agent.name} answers a revoked token of ${purpose}: ${describeResult(result)}`;
        countToken();
      }
    return undefined;
  }

  async #findGossipKey(): Promise<string | undefined> {
    const site = this.#site;
    if (this.gossipKeys.length === 0) return undefined;
    const findings = site.running.map(async (agent) => {
      const [current, ...revoked] = await Promise.all(
        [site.gossipKey, ...this.gossipKeys].map((key) => acceptsGossipKey(site, agent, key)),
      );
      if (revoked.includes(true)) return `${agent.name} accepts a removed gossip key`;
      countGossipKey(revoked.length);
      return current ? undefined : `${agent.name} refuses the current gossip key`;
    });
    return (await Promise.all(findings)).find((finding) => finding !== undefined);
  }

  async #findCertificate(server: WorldAgent): Promise<string | undefined> {
    const site = this.#site;
    if (this.certificates.size === 0) return undefined;
    const trusted = server.running?.identity?.authorities ?? [readTlsFile(server, "ca")];
    const current = readCertificate(site.random.pick(site.running));
    if (!(await acceptsCertificate(site, server, current, trusted)))
      return `${server.name} refuses a current certificate`;
    for (const [certificate, reason] of this.certificates) {
      if (await acceptsCertificate(site, server, certificate, trusted))
        return `${server.name} accepts a certificate from before ${reason}`;
      countCertificate();
    }
    return undefined;
  }

  /** Combines each secret with the current CA's digest, which every worker knows. */
  async #findJoinSecret(manager: WorldAgent, after: string): Promise<string | undefined> {
    const site = this.#site;
    if (!site.world.plan.swarm) return undefined;
    const { JoinTokens } = await inspectSwarm(site);
    const { digest } = parseJoinToken(JoinTokens.Worker) ?? assert.fail("Malformed join token");
    const address = await readJoinAddress(site, manager);
    const refusal = await tryJoin(site, address, { digest, secret: WRONG_SECRET });
    if (!refusal?.includes(JOIN_REFUSAL)) {
      const command = `the join command of ${manager.name} (${manager.host}) names ${address}`;
      site.fail("join command", `after ${after}, ${command}: ${refusal}`);
    }
    countJoinAddress();
    for (const [token, reason] of this.joinTokens) {
      const { secret } = parseJoinToken(token) ?? assert.fail("Malformed join token");
      const answer = await tryJoin(site, address, { digest, secret });
      if (!answer?.includes(JOIN_REFUSAL))
        return `a join secret from before ${reason} gets: ${answer ?? "admission"}`;
      countJoinSecret();
    }
    return undefined;
  }
}

/** Returns the certificate and key that an agent has from its swarm or from its files. */
export function readCertificate(agent: WorldAgent): CertificateKeyPair {
  const issued = agent.running?.identity;
  return issued ?? { certificate: readTlsFile(agent, "cert"), key: readTlsFile(agent, "key") };
}
