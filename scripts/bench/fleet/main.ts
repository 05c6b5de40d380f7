// Child process that hosts the simulated agents of the fleet benchmark.
import { readFileSync } from "node:fs";
import { PLAINTEXT_RPC_CONFIG } from "../../../src/cluster/rpc/security.ts";
import type { KnownServer } from "../../../src/daemon/roles/server-list.ts";
import { createRealPlatform, TlsContext } from "../../../src/lib/platform/index.ts";
import { mapConcurrently } from "../../../src/lib/util/async/concurrency-limiter.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { InstanceWithChecks } from "../../../src/model/index.ts";
import { until } from "../../../test/support/until.ts";
import { serveCommands } from "../crowd-process.ts";
import { FleetAgent } from "./agent.ts";
import type { RowSummary } from "./names.ts";
import { CrowdNetwork } from "./network.ts";
import { shareDecodedRows } from "./shared-rows.ts";

interface JoinCommand {
  readonly kind: "join";
  readonly agents: number;
  readonly servers: readonly KnownServer[];
  /** First three octets of the agents' addresses, such as `127.43.7`. */
  readonly network: string;
  /** The paths of the files in PEM format. */
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string };
  readonly lookupIntervalMs: number;
}

export type FleetCommand =
  | JoinCommand
  | { readonly kind: "announce-leader" }
  /** Fails unless every agent has these rows. */
  | { readonly kind: "verify"; readonly rows: readonly RowSummary[] }
  | { readonly kind: "report" };

/** The state of the agents. The counts are totals since the start. */
export interface FleetReport {
  /** The lowest index of any agent's listing. */
  readonly index: number;
  /** When any listing last changed, in milliseconds since 1970. */
  readonly changedAt: number;
  /** Bytes of RPC frames, without the overhead of TLS. */
  readonly receivedBytes: number;
  readonly lookups: number;
  readonly failedLookups: number;
  readonly cpuTimeMs: number;
}

/** Number of agents that register their services at the same time. */
const JOINERS = 32;
const JOIN_TIMEOUT_MS = 300_000;
const JOIN_POLL_MS = 10;
const AGENTS_VERIFIED_PER_TICK = 200;
/** The agents share the addresses above the servers', and stay within the limit for each host. */
const FIRST_HOST = 10;
const HOSTS = 240;

const counts = { lookups: 0, failedLookups: 0 };

const crowdNetwork = new CrowdNetwork();
const platform = {
  ...createRealPlatform(new Scope(), {
    log: { level: "warn", write: (text) => void process.stderr.write(text) },
  }),
  network: crowdNetwork,
};
let agents: readonly FleetAgent[] = [];

/** Starts the agents, and resolves when each has synced its services and has a listing. */
async function join({ agents: fleetSize, network, tls, ...command }: JoinCommand): Promise<void> {
  const context = new TlsContext({
    authorities: [readFileSync(tls.ca)],
    own: { cert: readFileSync(tls.cert), key: readFileSync(tls.key) },
    minVersion: "TLSv1.2",
    ciphers: "",
    preferOurCiphers: false,
  });
  const verification = { verifyOutgoing: true, verifyServerHostname: true };
  const security = { ...PLAINTEXT_RPC_CONFIG, ...verification, context };
  const onLookup = (isAnswered: boolean): void => {
    counts.lookups += 1;
    if (!isAnswered) counts.failedLookups += 1;
  };
  const common = { ...command, fleetSize, security, platform, onLookup };
  const numbers = Array.from({ length: fleetSize }, (_, number) => number);
  agents = await mapConcurrently(numbers, JOINERS, async (number) => {
    const host = `${network}.${FIRST_HOST + (number % HOSTS)}`;
    const agent = await FleetAgent.start({ ...common, number, host });
    const hasJoined = (): boolean => agent.isSynced && agent.listing.index > 0;
    await until(`agent ${number} has joined`, hasJoined, JOIN_TIMEOUT_MS, JOIN_POLL_MS);
    return agent;
  });
}

async function verify(expected: readonly RowSummary[]): Promise<void> {
  for (const [number, { listing }] of agents.entries()) {
    let at = 0;
    for (const page of listing.pages)
      for (const row of page)
        if (!isSameRow(row, expected[at++]))
          throw new Error(`Row ${at - 1} of agent ${number} is wrong: ${JSON.stringify(row)}`);
    if (at !== expected.length)
      throw new Error(`Agent ${number} has ${at} rows instead of ${expected.length}`);
    // The other agents must keep answering the servers.
    if (number % AGENTS_VERIFIED_PER_TICK === 0) await new Promise(setImmediate);
  }
}

function isSameRow({ node, service, checks }: InstanceWithChecks, expected?: RowSummary): boolean {
  return (
    node.node === expected?.node &&
    service.id === expected.id &&
    service.port === expected.port &&
    service.modifyIndex === expected.modifyIndex &&
    checks.length === 1 &&
    checks[0]?.status === expected.status
  );
}

function report(): FleetReport {
  const { user, system } = process.cpuUsage();
  return {
    ...counts,
    receivedBytes: crowdNetwork.receivedBytes,
    index: agents.reduce((min, { listing }) => Math.min(min, listing.index), Number.MAX_VALUE),
    changedAt: agents.reduce((max, { changedAt }) => Math.max(max, changedAt), 0),
    cpuTimeMs: (user + system) / 1000,
  };
}

// During an outage, the stack traces of failed calls would take most of the CPU time.
Error.stackTraceLimit = 0;
shareDecodedRows();
serveCommands(async (command: FleetCommand): Promise<FleetReport> => {
  if (command.kind === "join") await join(command);
  if (command.kind === "verify") await verify(command.rows);
  if (command.kind === "announce-leader") for (const agent of agents) agent.announceLeader();
  return report();
});
