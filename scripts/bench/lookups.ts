import { encodeTestQuery, exchangeUdp } from "../../test/support/dns/client.ts";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { sleep } from "../../test/support/until.ts";
import { withClient } from "./client-agent.ts";
import { type BenchContext, limitPeriod, withClusters } from "./contestants.ts";
import { processorMs } from "./cpu-cost.ts";

const SERVICES = 200;
const INSTANCES = 10;
const LOOKUPS_PER_SECOND = 400;
const PERIOD_MS = 10_000;
const DNS_PORT = 8600;
/** A transaction has at most 64 operations, and a service takes 20. */
const SERVICES_PER_TRANSACTION = 3;

type LookUp = (client: ServerProcess, service: string) => Promise<unknown>;

const KINDS: Readonly<Record<string, LookUp>> = {
  "Repeated DNS lookup": ({ address }, service) =>
    exchangeUdp(address, DNS_PORT, encodeTestQuery(`A ${service}.service.consul`)),
  "Repeated stale health read": ({ api }, service) =>
    api.json("GET", `/v1/health/service/${service}?passing&stale`),
  "Health read that asks the leader": ({ api }, service) =>
    api.json("GET", `/v1/health/service/${service}?passing`),
};

/** Measures the CPU time of lookups through a client agent, less that of the idle agents. */
export async function benchLookups(bench: BenchContext): Promise<void> {
  const periodMs = limitPeriod(bench, PERIOD_MS);
  const count = (LOOKUPS_PER_SECOND * periodMs) / 1_000;
  await withClusters(bench, { servers: 3 }, async (standings) => {
    for (const standing of standings)
      await withClient(standing, {}, async (client) => {
        await fill(client);
        const groups = { servers: standing.cluster.servers, agent: [client] };
        const measure = async (work: () => Promise<unknown>): Promise<readonly number[]> => {
          const before = Object.values(groups).map(processorMs);
          await Promise.all([work(), sleep(periodMs)]);
          return Object.values(groups).map((group, at) => processorMs(group) - (before[at] ?? 0));
        };
        for (const [name, lookUp] of Object.entries(KINDS)) {
          await repeat(count, client, lookUp);
          const busy = await measure(() => repeat(count, client, lookUp));
          const idle = await measure(async () => {});
          for (const [at, group] of Object.keys(groups).entries()) {
            const us = (1_000 * Math.max(0, (busy[at] ?? 0) - (idle[at] ?? 0))) / count;
            bench.figures.add(standing.at, `${name}: CPU time of the ${group}`, "µs", "less", us);
          }
        }
      });
  });
}

async function repeat(count: number, client: ServerProcess, lookUp: LookUp): Promise<void> {
  const startedAt = performance.now();
  for (let done = 0; done < count; done++) {
    await lookUp(client, `s${done % SERVICES}`);
    const aheadMs = startedAt + (1_000 * done) / LOOKUPS_PER_SECOND - performance.now();
    if (aheadMs > 0) await sleep(aheadMs);
  }
}

async function fill({ api }: ServerProcess): Promise<void> {
  const listOperations = (service: string): readonly object[] =>
    Array.from({ length: INSTANCES }, (_, at) => [
      { Node: { Verb: "set", Node: { Node: `n${at}`, Address: `10.9.0.${at + 1}` } } },
      { Service: { Verb: "set", Node: `n${at}`, Service: { ID: service, Service: service } } },
    ]).flat();
  const names = Array.from({ length: SERVICES }, (_, at) => `s${at}`);
  while (names.length > 0) {
    const operations = names.splice(0, SERVICES_PER_TRANSACTION).flatMap(listOperations);
    await api.json("PUT", "/v1/txn", { body: JSON.stringify(operations) });
  }
}
