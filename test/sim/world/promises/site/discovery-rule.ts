import type { ClusterOverview, ProblemCode } from "../../../../../src/model/index.ts";
import { findDisagreement } from "../../agreement.ts";
import { defineCases } from "../../cases.ts";
import type { WorldAgent } from "../../interfaces.ts";
import { describeResult } from "../../requests.ts";
import { type Applications, SERVICE } from "./applications.ts";
import type { Site } from "./site.ts";

const countPassing = defineCases("year/passing instances", ["year"]);
const countFailing = defineCases("year/failing instances", ["year"]);
const countAbsent = defineCases("year/instances of absent nodes", ["absences"]);
const countReported = defineCases("year/mismatches that status reports", ["dns-token-expiries"]);

/** Covers two full syncs of an agent, and the minute after which `status` reports a failure. */
const SETTLES_WITHIN_MS = 180_000;
/** The pause between polls grows, because some waits last a minute. */
const POLL_MS = { first: 300, growth: 1.2, max: 3_000 };
const DNS_BYTES = 4096;
/** These name a node whenever its application fails, which says nothing about its agent. */
const APPLICATION_PROBLEMS: readonly ProblemCode[] = ["check-failing", "service-lost"];

/** A wrong answer, and the node that `status` would have to name for it. */
interface Mismatch {
  readonly node: string;
  readonly text: string;
}

interface HealthEntry {
  readonly Node: { readonly Node: string; readonly Address: string };
  readonly Service: { readonly Port: number };
  readonly Checks: readonly { readonly Status: string; readonly Type: string }[];
}

/** Compares the applications, their agents' checks, and health and DNS on every agent. */
export class DiscoveryRule {
  readonly #site: Site;
  readonly #applications: Applications;

  constructor(site: Site, applications: Applications) {
    this.#site = site;
    this.#applications = applications;
  }

  /** Waits until the members agree and every answer is right. `status` excuses nothing. */
  async expectRight(after: string): Promise<void> {
    const { world } = this.#site;
    await this.#poll("discovery", after, async () => {
      const disagreement = findDisagreement(world);
      if (disagreement !== undefined) return disagreement;
      for await (const { text } of this.#findMismatches()) return text;
      return undefined;
    });
    for (const [agent, { isHealthy }] of this.#applications.instances) {
      if (agent.running !== undefined) (isHealthy ? countPassing : countFailing)();
      else if (isHealthy) countAbsent();
    }
  }

  /** Waits until every answer is right, or `status` names the node that is to blame for it. */
  async expectRightOrReported(after: string): Promise<void> {
    await this.#poll("discovery or status", after, async () => {
      const mismatches: Mismatch[] = [];
      for await (const mismatch of this.#findMismatches()) mismatches.push(mismatch);
      const problems = await this.#listProblems();
      const unreported = mismatches.find(
        ({ node }) => !problems.some((problem) => problem.split(/[^\w-]+/).includes(node)),
      );
      if (unreported !== undefined) return unreported.text;
      countReported(mismatches.length);
      return undefined;
    });
  }

  /** Waits until `status` has no problem but those of the applications. */
  async expectNoProblems(after: string): Promise<void> {
    await this.#poll("status", after, async () =>
      (await this.#listProblems()).length > 0 ? "a problem remains" : undefined,
    );
  }

  async #poll(rule: string, after: string, find: () => Promise<string | undefined>): Promise<void> {
    const site = this.#site;
    const { scheduler } = site.world;
    const deadline = scheduler.now + SETTLES_WITHIN_MS;
    for (let pauseMs = POLL_MS.first; ; pauseMs = Math.min(pauseMs * POLL_MS.growth, POLL_MS.max)) {
      await this.#applications.sendHeartbeats();
      await scheduler.sleep(pauseMs);
      const fault = await find();
      if (fault === undefined) return;
      site.trace(`not settled: ${fault}`);
      if (scheduler.now < deadline) continue;
      const status = (await this.#listProblems()).join("; ") || "OK";
      site.fail(rule, `after ${after}, ${fault}; status: ${status}`);
    }
  }

  async #listProblems(): Promise<readonly string[]> {
    const result = await this.#site.administer("GET", "internal/ui/overview");
    return result
      .json<ClusterOverview>()
      .Problems.filter(({ Code, Recovered }) => !Recovered && !APPLICATION_PROBLEMS.includes(Code))
      .map(({ Code, Node, Message }) => `${Code} ${Node} (${Message})`);
  }

  async *#findMismatches(): AsyncGenerator<Mismatch> {
    const { running } = this.#site;
    for (const agent of running) yield* this.#compareOwnChecks(agent);
    for (const observer of running) {
      const { name } = observer;
      const result = await observer.http("GET", `/v1/health/service/${SERVICE}`);
      if (result.status !== 200) {
        yield { node: name, text: `health on ${name} fails: ${describeResult(result)}` };
        continue;
      }
      const entries = result.json<HealthEntry[]>();
      yield* this.#compareHealth(observer, entries);
      yield* compareDns(observer, entries);
    }
  }

  *#compareOwnChecks(agent: WorldAgent): Generator<Mismatch> {
    const instance = this.#applications.instances.get(agent);
    const expected = instance ? `${instance.id} ${toStatus(instance.isHealthy)}` : "";
    const all = agent.running?.local?.checks() ?? [];
    const checks = all.filter(({ serviceId }) => serviceId.startsWith(SERVICE));
    const actual = checks.map(({ serviceId, status }) => `${serviceId} ${status}`).join();
    if (actual !== expected)
      yield { node: agent.name, text: `${agent.name} has [${actual}] instead of [${expected}]` };
  }

  /** A node that is off, or whose name is no longer in use, may keep instances that fail. */
  *#compareHealth(observer: WorldAgent, entries: readonly HealthEntry[]): Generator<Mismatch> {
    const { running } = this.#site;
    const names = [...running.map(({ name }) => name), ...entries.map(({ Node }) => Node.Node)];
    for (const node of new Set(names)) {
      const agent = running.find(({ name }) => name === node);
      const instance = agent && this.#applications.instances.get(agent);
      const expected = instance
        ? `${agent.host}:${instance.port} ${toStatus(instance.isHealthy)}`
        : "";
      const actual = entries
        .filter((entry) => entry.Node.Node === node && (agent !== undefined || isHealthy(entry)))
        .map((entry) => `${formatEndpoint(entry)} ${toStatus(isHealthy(entry))}`)
        .join();
      if (actual === expected) continue;
      const subject = agent === undefined ? `${node}, which is off` : node;
      const text = `health on ${observer.name} has [${actual}] instead of [${expected}] for ${subject}`;
      yield { node, text };
    }
  }
}

async function* compareDns(
  observer: WorldAgent,
  entries: readonly HealthEntry[],
): AsyncGenerator<Mismatch> {
  const reply = await observer.dns(`${SERVICE}.service.consul`, "SRV", DNS_BYTES);
  const addresses = new Map(
    reply?.additionals?.flatMap((record) =>
      record.type === "A" ? [[record.name, record.data]] : [],
    ),
  );
  const actual = reply?.answers
    ?.flatMap((record) => (record.type === "SRV" ? record.data : []))
    .map(({ target, port }) => `${addresses.get(target)}:${port}`)
    .toSorted()
    .join();
  const expected = entries.filter(isPassing).map(formatEndpoint).toSorted().join();
  const node = observer.name;
  if (reply !== undefined && Reflect.get(reply, "rcode") === "SERVFAIL")
    yield { node, text: `DNS on ${node} answers SERVFAIL` };
  else if (actual !== expected)
    yield { node, text: `DNS on ${node} has [${actual ?? "no reply"}] instead of [${expected}]` };
}

function isPassing({ Checks }: HealthEntry): boolean {
  return Checks.every(({ Status }) => Status === "passing");
}

/** Ignores maintenance, which has its own promises. */
function isHealthy({ Checks }: HealthEntry): boolean {
  return Checks.every(({ Status, Type }) => Status === "passing" || Type === "maintenance");
}

function formatEndpoint({ Node, Service }: HealthEntry): string {
  return `${Node.Address}:${Service.Port}`;
}

function toStatus(isHealthy: boolean): string {
  return isHealthy ? "passing" : "critical";
}
