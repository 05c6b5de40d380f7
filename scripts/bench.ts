// Usage: npm run bench [-- --peer PATH] [--etcd PATH] [--only SECTION,…] [--rounds N] [--seconds S]
// [--keys N] [--nodes N] [--program PATH] [--json FILE] [--page]
//
// Prints the median results after each section and again at the end. With --peer (a
// Consul-compatible executable), both programs run in alternating rounds and the ratio Kvorum/peer
// is printed. With --etcd, `deployed`, `keys`, `streams` and `availability` also measure etcd. Both
// default to the installed program; `none` excludes it.
//
// With --page, a fixed selection runs with default settings, and the results replace
// the generated parts of docs/reference/benchmarks.md and README.md. The sections `mixed` and
// `availability` have parts of their own, so --only can update them and leave the rest.
//
// bench/README.md lists the sections.

import { existsSync, writeFileSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { parseArgs } from "node:util";
import { findPeerProgram, getProgramFamily, PROGRAM } from "../test/support/programs.ts";
import { benchAgents } from "./bench/agents.ts";
import { benchAvailability } from "./bench/availability/index.ts";
import type { BenchContext } from "./bench/contestants.ts";
import { benchCosts } from "./bench/cpu-cost.ts";
import { benchDeployed, benchMixed } from "./bench/deployed/index.ts";
import { benchDiscovery } from "./bench/discovery.ts";
import { benchDns } from "./bench/dns.ts";
import { benchEncryption } from "./bench/encryption.ts";
import { benchExpiry } from "./bench/expiry.ts";
import { benchFlips } from "./bench/flips.ts";
import { benchGossip } from "./bench/gossip.ts";
import { GROWTH_SECTIONS } from "./bench/growth.ts";
import { benchIngress } from "./bench/ingress.ts";
import { benchIntegrity } from "./bench/integrity.ts";
import { benchKeys } from "./bench/keys.ts";
import { benchKubernetes } from "./bench/kubernetes/index.ts";
import { Loader } from "./bench/loader.ts";
import { benchLocks } from "./bench/locks.ts";
import { benchLostRequests } from "./bench/lost-requests.ts";
import { benchCutover, benchMigration } from "./bench/migration.ts";
import { benchMillion } from "./bench/million.ts";
import { PAGE_SECTION_NAMES, ResultsPage } from "./bench/page.ts";
import { benchPlanning } from "./bench/planning.ts";
import { benchPolicies } from "./bench/policies.ts";
import { benchPressure } from "./bench/pressure/index.ts";
import { benchRates } from "./bench/rates.ts";
import { benchRecovery } from "./bench/recovery.ts";
import { type BenchResult, BenchResults, printTable, SECTION_PEERS } from "./bench/results.ts";
import { benchScheduling } from "./bench/scheduling.ts";
import { benchServiceCalls } from "./bench/service-calls.ts";
import { benchStart } from "./bench/start.ts";
import { benchStreams } from "./bench/streams.ts";
import { benchTraffic } from "./bench/traffic.ts";
import { benchUsage, benchUsageQueries } from "./bench/usage.ts";
import { benchVolumes } from "./bench/volumes.ts";
import { benchWaiting } from "./bench/waiting.ts";

const SECTIONS: Readonly<Record<string, (bench: BenchContext) => Promise<void>>> = {
  deployed: benchDeployed,
  mixed: benchMixed,
  rates: benchRates,
  costs: benchCosts,
  keys: benchKeys,
  streams: benchStreams,
  waiting: benchWaiting,
  locks: benchLocks,
  availability: benchAvailability,
  start: benchStart,
  gossip: benchGossip,
  million: benchMillion,
  expiry: benchExpiry,
  integrity: benchIntegrity,
  recovery: benchRecovery,
  pressure: benchPressure,
  migration: benchMigration,
  cutover: benchCutover,
  ...GROWTH_SECTIONS,
  discovery: benchDiscovery,
  "service-calls": benchServiceCalls,
  flips: benchFlips,
  agents: benchAgents,
  dns: benchDns,
  planning: benchPlanning,
  scheduling: benchScheduling,
  traffic: benchTraffic,
  "lost-requests": benchLostRequests,
  encryption: benchEncryption,
  volumes: benchVolumes,
  policies: benchPolicies,
  usage: benchUsage,
  "usage-queries": benchUsageQueries,
  ingress: benchIngress,
  kubernetes: benchKubernetes,
};

const { values: options } = parseArgs({
  options: {
    peer: { type: "string" },
    etcd: { type: "string" },
    program: { type: "string", default: PROGRAM },
    only: { type: "string" },
    rounds: { type: "string" },
    seconds: { type: "string" },
    keys: { type: "string", default: "1000000" },
    nodes: { type: "string", default: "2384" },
    json: { type: "string" },
    page: { type: "boolean", default: false },
  },
});

const peerProgram = resolveProgram(options.peer, findPeerProgram("usr/bin/consul"));
const programs = [options.program, ...(peerProgram === undefined ? [] : [peerProgram])];
const contestants = programs.map((program, at) => ({
  at,
  name: at === 0 ? "kvorum" : getProgramFamily(program) === "consul" ? "consul" : "peer",
  program,
}));
const chosen =
  options.only?.split(",") ?? (options.page ? PAGE_SECTION_NAMES : Object.keys(SECTIONS));
const rounds = Number(options.rounds ?? (options.page ? 3 : 5));
const seconds = Number(options.seconds ?? (options.page ? 1 : 2));
const figures = new BenchResults();
const etcd = resolveProgram(options.etcd, "/usr/bin/etcd");
const page = options.page
  ? new ResultsPage({ contestants, etcd, figures, rounds, seconds })
  : undefined;
if (page !== undefined) {
  // Node loads any extra CA certificates on every start. Unset the variable so that startup times
  // match a default installation.
  delete process.env["NODE_EXTRA_CA_CERTS"];
  // Also runs after a signal or an uncaught error, so that an interrupted run keeps its results.
  process.once("exit", () => page.write());
}
/** The results collected so far, keyed by the name of the program that Kvorum is compared with. */
const resultsByPeer = new Map<string | undefined, readonly BenchResult[]>();
{
  using loader = new Loader();
  const bench: BenchContext = {
    contestants,
    etcd,
    figures,
    loader,
    page: options.page,
    rounds,
    seconds,
    manyKeys: Number(options.keys),
    nodes: Number(options.nodes),
  };
  for (const name of chosen) {
    const section = SECTIONS[name];
    if (section === undefined)
      throw new Error(`No section "${name}"; there are ${Object.keys(SECTIONS).join(", ")}`);
    console.error(`measuring: ${name}`);
    const before = figures.all().length;
    const startedAt = performance.now();
    if (page === undefined) await section(bench);
    else if (!(await page.record(name, () => section(bench)))) process.exitCode = 1;
    console.error(`${name} took ${Math.round((performance.now() - startedAt) / 1000)} s`);
    // Print after each section so that an interrupted run still has partial results.
    const results = figures.all().slice(before);
    const peer = SECTION_PEERS[name]?.toLowerCase() ?? contestants[1]?.name;
    printResults(results, peer);
    resultsByPeer.set(peer, [...(resultsByPeer.get(peer) ?? []), ...results]);
  }
}

const { model = "unknown processor", length: cores = 0 } = {
  model: cpus()[0]?.model ?? "unknown processor",
  length: cpus().length,
};
console.log(
  `\n${cores} × ${model.trim()}, ${(totalmem() / 2 ** 30).toFixed(0)} GB, Node ${process.versions.node}; rounds of ${seconds} s, at least ${rounds} of each\n`,
);
if (chosen.length > 1) for (const [peer, results] of resultsByPeer) printResults(results, peer);
if (options.json !== undefined)
  writeFileSync(
    options.json,
    `${JSON.stringify({ contestants, figures: figures.all() }, undefined, 2)}\n`,
  );
process.exit();

function printResults(results: readonly BenchResult[], peer: string | undefined): void {
  printTable(results, peer === undefined ? ["kvorum"] : ["kvorum", peer]);
}

function resolveProgram(
  input: string | undefined,
  installed: string | undefined,
): string | undefined {
  if (input !== undefined) return input === "none" ? undefined : input;
  return installed !== undefined && existsSync(installed) ? installed : undefined;
}
