import type { Client } from "../../api/client/index.ts";
import { inspectConsulDirectory } from "../../daemon/migration/takeover/index.ts";
import { LocalFileSystem, realClock } from "../../lib/platform/index.ts";
import { tryParseDurationMs } from "../../lib/util/duration.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asJsonObjects, asString, isJsonArray } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, formatTooManyArgsError, withApiClient } from "../command-helpers.ts";
import { describeRequirements, visitSnapshotRecords } from "../consul/snapshot-records.ts";
import { escapeControlCharacters } from "../escape.ts";

/** Measured with 100,000 and 1,000,000 keys, a copy takes 3.5 to 4 times as long as this check. */
const PASSES_PER_CUTOVER = 4;
/** The time to hold and release the agents. */
const COORDINATION_MS = 1000;
/** Serf's member statuses "leaving" and "failed". */
const UNREACHABLE_STATUSES = new Set<unknown>([2, 4]);

export const migrateCheckCommand: Command = {
  usage: "migrate check [options]",
  help: "Reads a running Consul datacenter, and reports what would not move, the memory that servers need and the expected pause.\nIt changes nothing, and needs a management token. The exit status is 2 if it finds a problem.",
  api: CLIENT_FLAGS,
  flags: [
    { name: "consul-data-dir", kind: "string", help: "Also checks this host's data directory." },
  ],
  run: (flags, terminal) =>
    withApiClient({ flags, terminal, errorPrefix: "Error checking Consul" }, async (client) => {
      if (flags.rest.length > 0) return failCommand(terminal, formatTooManyArgsError(flags, "0"));
      const { report, problems, usedNodes } = await checkStore(client);
      problems.push(...(await checkAgents(client, usedNodes)));
      const directory = flags.string("consul-data-dir");
      if (directory !== "")
        for (const file of await inspectConsulDirectory(new LocalFileSystem(), directory))
          report.push(`Skipped the damaged file ${file}`);
      for (const line of [...report, ...problems.map((problem) => `Problem: ${problem}`)])
        terminal.print(escapeControlCharacters(line));
      if (problems.length === 0) terminal.print("No problems found");
      return problems.length === 0 ? 0 : 2;
    }),
};

interface StoreFindings {
  readonly report: string[];
  readonly problems: string[];
  /** The names of the nodes on which applications have services or sessions. */
  readonly usedNodes: ReadonlySet<unknown>;
}

/** Converts a snapshot as a restore would, and estimates the pause from the time taken. */
async function checkStore(client: Client): Promise<StoreFindings> {
  const startedAt = realClock.now();
  let keys = 0;
  let proxies = 0;
  const usedNodes = new Set<unknown>();
  const authMethods = new Set<unknown>();
  let shortestTtlMs = Number.POSITIVE_INFINITY;
  const archive = client.stream("/v1/snapshot");
  const { warnings, storeBytes } = await visitSnapshotRecords(archive, ({ type, toJson }) => {
    if (type === "KVS") keys++;
    if (type === "ACLAuthMethod") authMethods.add(asJsonObject(toJson())["Name"]);
    if (type !== "Register" && type !== "Session") return;
    const { Node, Service, TTL } = asJsonObject(toJson());
    const { ID, Kind, Connect } = asJsonObject(Service);
    if (type === "Session" || (ID && ID !== "consul")) usedNodes.add(Node);
    if (Kind || asJsonObject(Connect)["Native"]) proxies++;
    shortestTtlMs = Math.min(shortestTtlMs, tryParseDurationMs(asString(TTL)) || shortestTtlMs);
  });
  if (storeBytes === undefined) throw new KvorumError("conflict", "the servers already run Kvorum");
  const pauseMs = COORDINATION_MS + PASSES_PER_CUTOVER * (realClock.now() - startedAt);
  const pause = `Expected pause: about ${Math.ceil(pauseMs / 1000)} s for ${keys} keys`;
  const problems: string[] = [];
  if (proxies > 0) problems.push(`${proxies} instance(s) use the service mesh, which Kvorum lacks`);
  if (pauseMs >= shortestTtlMs / 2)
    problems.push(`The pause would outlast half of a session's TTL of ${shortestTtlMs / 1000} s`);
  // Consul 1.8.7 writes only the first auth method to a snapshot.
  const live = authMethods.size > 0 ? await client.json("GET", "/v1/acl/auth-methods") : [];
  for (const { Name } of asJsonObjects(live))
    if (!authMethods.has(Name))
      problems.push(`Consul's snapshots omit the auth method "${Name}", so it would not move`);
  return { report: [describeRequirements(storeBytes), pause, ...warnings], problems, usedNodes };
}

async function checkAgents(
  client: Client,
  usedNodes: ReadonlySet<unknown>,
): Promise<readonly string[]> {
  const members = asJsonObjects(await client.json("GET", "/v1/agent/members"));
  const problems = members
    .filter(({ Status }) => UNREACHABLE_STATUSES.has(Status))
    .map(({ Name }) => `Agent "${Name}" is not alive. Start it, or remove it with force-leave`);
  const servers = members.filter(({ Tags }) => asJsonObject(Tags)["role"] === "consul");
  // A datacenter without clients moves with downtime, which keeps the servers' registrations.
  for (const { Name } of servers.length < members.length ? servers : [])
    if (usedNodes.has(Name))
      problems.push(`Server "${Name}" has services or sessions, which a cutover cannot move`);
  const datacenters = await client.json("GET", "/v1/catalog/datacenters");
  if (isJsonArray(datacenters) && datacenters.length > 1)
    problems.push(`Kvorum cannot federate with Consul, which serves ${datacenters.join(", ")}`);
  return problems;
}
