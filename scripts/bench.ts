// Usage: npm run bench [-- --peer PATH] [--etcd PATH] [--only SECTION,…] [--rounds N] [--seconds S]
// [--keys N] [--nodes N] [--program PATH] [--json FILE]
//
// Prints the median results after each section and again at the end. With --peer (a
// Consul-compatible executable), both programs run in alternating rounds and the ratio Kvorum/peer
// is printed. With --etcd, the `keys` section also measures etcd. Both default to the installed
// program; `none` excludes it.
//
// Sections (documented in scripts/bench/): rates, costs, keys, waiting, locks, failover, start,
// gossip, million, growth-keys, growth-services, growth-sessions, growth-values, discovery, flips,
// agents, dns, planning, scheduling, traffic, lost-requests, encryption, policies.
import { existsSync, writeFileSync } from "node:fs";
import { cpus, totalmem } from "node:os";
import { parseArgs } from "node:util";
import { findPeerProgram, PROGRAM } from "../test/support/programs.ts";
import { benchAgents } from "./bench/agents.ts";
import type { BenchContext } from "./bench/contestants.ts";
import { benchCosts } from "./bench/costs.ts";
import { benchDiscovery } from "./bench/discovery.ts";
import { benchDns } from "./bench/dns.ts";
import { benchEncryption } from "./bench/encryption.ts";
import { benchFailover } from "./bench/failover.ts";
import { BenchResults, printTable } from "./bench/figures.ts";
import { benchFlips } from "./bench/flips.ts";
import { benchGossip } from "./bench/gossip.ts";
import { GROWTH_SECTIONS } from "./bench/growth.ts";
import { benchKeys } from "./bench/keys.ts";
import { Loader } from "./bench/loader.ts";
import { benchLocks } from "./bench/locks.ts";
import { benchLostRequests } from "./bench/lost-requests.ts";
import { benchMillion } from "./bench/million.ts";
import { benchPlanning } from "./bench/planning.ts";
import { benchPolicies } from "./bench/policies.ts";
import { benchRates } from "./bench/rates.ts";
import { benchScheduling } from "./bench/scheduling.ts";
import { benchStart } from "./bench/start.ts";
import { benchTraffic } from "./bench/traffic.ts";
import { benchWaiting } from "./bench/waiting.ts";

const SECTIONS: Readonly<Record<string, (bench: BenchContext) => Promise<void>>> = {
  rates: benchRates,
  costs: benchCosts,
  keys: benchKeys,
  waiting: benchWaiting,
  locks: benchLocks,
  failover: benchFailover,
  start: benchStart,
  gossip: benchGossip,
  million: benchMillion,
  ...GROWTH_SECTIONS,
  discovery: benchDiscovery,
  flips: benchFlips,
  agents: benchAgents,
  dns: benchDns,
  planning: benchPlanning,
  scheduling: benchScheduling,
  traffic: benchTraffic,
  "lost-requests": benchLostRequests,
  encryption: benchEncryption,
  policies: benchPolicies,
};

const { values: options } = parseArgs({
  options: {
    peer: { type: "string" },
    etcd: { type: "string" },
    program: { type: "string", default: PROGRAM },
    only: { type: "string" },
    rounds: { type: "string", default: "5" },
    seconds: { type: "string", default: "2" },
    keys: { type: "string", default: "1000000" },
    nodes: { type: "string", default: "2384" },
    json: { type: "string" },
  },
});

const peerProgram = resolveProgram(options.peer, findPeerProgram("usr/bin/consul"));
const programs = [options.program, ...(peerProgram === undefined ? [] : [peerProgram])];
const contestants = programs.map((program, at) => ({
  at,
  name: at === 0 && program === PROGRAM ? "kvorum" : (program.split("/").at(-1) ?? program),
  program,
}));
const chosen = options.only?.split(",") ?? Object.keys(SECTIONS);
const figures = new BenchResults();
const names = contestants.map(({ name }) => name);
{
  using loader = new Loader();
  const bench: BenchContext = {
    contestants,
    etcd: resolveProgram(options.etcd, "/usr/bin/etcd"),
    figures,
    loader,
    rounds: Number(options.rounds),
    seconds: Number(options.seconds),
    manyKeys: Number(options.keys),
    nodes: Number(options.nodes),
  };
  for (const name of chosen) {
    const section = SECTIONS[name];
    if (section === undefined)
      throw new Error(`No section "${name}"; there are ${Object.keys(SECTIONS).join(", ")}`);
    console.error(`measuring: ${name}`);
    const before = figures.all().length;
    await section(bench);
    // Print after each section so that an interrupted run still has partial results.
    printTable(figures.all().slice(before), names);
  }
}

const { model = "unknown processor", length: cores = 0 } = {
  model: cpus()[0]?.model ?? "unknown processor",
  length: cpus().length,
};
console.log(
  `\n${cores} × ${model.trim()}, ${(totalmem() / 2 ** 30).toFixed(0)} GB, Node ${process.versions.node}; rounds of ${options.seconds} s, at least ${options.rounds} of each\n`,
);
if (chosen.length > 1) printTable(figures.all(), names);
if (options.json !== undefined)
  writeFileSync(
    options.json,
    `${JSON.stringify({ contestants, figures: figures.all() }, undefined, 2)}\n`,
  );
process.exit(0);

function resolveProgram(
  given: string | undefined,
  installed: string | undefined,
): string | undefined {
  if (given !== undefined) return given === "none" ? undefined : given;
  return installed !== undefined && existsSync(installed) ? installed : undefined;
}
