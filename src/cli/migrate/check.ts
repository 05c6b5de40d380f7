import type { Client } from "../../api/client/index.ts";
import {
  DEFAULT_MAX_PAUSE_MS,
  describeNames,
  getSessionPauseLimitMs,
  type Rehearsal,
  rehearseCutover,
} from "../../daemon/migration/index.ts";
import { inspectConsulDirectory } from "../../daemon/migration/takeover/index.ts";
import { LocalFileSystem, realClock } from "../../lib/platform/index.ts";
import { durationToMs } from "../../lib/util/duration.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asJsonObjects, type JsonObject } from "../../lib/util/json.ts";
import { Scope } from "../../lib/util/scope.ts";
import {
  formatAcceptLossFlag,
  type LossKind,
  type MigrationLoss,
  parseLossKinds,
} from "../../model/index.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { runWithClient } from "../command-helpers.ts";
import { describeRequirements, visitSnapshotRecords } from "../consul/snapshot-records.ts";
import { escapeControlCharacters } from "../escape.ts";
import { CUTOVER_LIMIT_FLAGS } from "./flags.ts";
import { startTrialServer } from "./trial-server.ts";

/** Serf's member statuses "leaving" and "failed". */
const UNREACHABLE_STATUSES = new Set<unknown>([2, 4]);

interface Findings {
  readonly blockers: readonly string[];
  readonly losses: readonly MigrationLoss[];
}

export const migrateCheckCommand: Command = {
  usage: "migrate check [options]",
  writes: false,
  help: "Rehearses a cutover: copies a running Consul datacenter into a temporary server in this process, and compares both.\nReports what would not move, the memory that servers need and the expected pause.\nIt changes nothing, and needs a management token. The exit status is 2 if it finds a problem.",
  api: CLIENT_FLAGS,
  flags: [
    ...CUTOVER_LIMIT_FLAGS,
    { name: "consul-data-dir", kind: "string", help: "Also checks this host's data directory." },
  ],
  run: runWithClient("Error checking Consul", async (client, flags, terminal) => {
    const print = (line: string): void => terminal.print(escapeControlCharacters(line));
    const accepted = parseLossKinds(flags.strings("accept-loss").join(","));
    const maxPauseNs = flags.big("max-pause");
    const maxPauseMs = maxPauseNs === undefined ? DEFAULT_MAX_PAUSE_MS : durationToMs(maxPauseNs);
    const directory = flags.string("consul-data-dir");
    const damaged =
      directory === "" ? [] : await inspectConsulDirectory(new LocalFileSystem(), directory);

    // This pass needs little memory, so the operator learns the size even if the copy does not fit.
    let keys = 0;
    const archive = client.stream("/v1/snapshot");
    const { warnings, storeBytes } = await visitSnapshotRecords(archive, ({ type }) => {
      if (type === "KVS") keys++;
    });
    if (storeBytes === undefined)
      throw new KvorumError("conflict", "the servers already run Kvorum");
    print(describeRequirements(storeBytes));

    print("Making a trial copy in this process, which needs as much memory as a server...");
    const rehearsal = await rehearse(client, terminal);
    const members = asJsonObjects(await client.json("GET", "/v1/agent/members"));
    const notes = [
      `Expected pause: about ${Math.ceil(rehearsal.pauseMs / 1000)} s for ${keys} keys`,
      ...warnings.filter((line) => !rehearsal.losses.some(({ message }) => message === line)),
      ...describeNames("A cutover would wait for the lock delays of", rehearsal.delayedKeys),
      ...damaged.map((file) => `Skipped the damaged file ${file}`),
    ];
    notes.forEach(print);
    return printFindings(assessSite(rehearsal, members, maxPauseMs), accepted, print);
  }),
};

async function rehearse(consul: Client, terminal: Terminal): Promise<Rehearsal> {
  // An interrupted command must still delete the server's temporary files.
  const controller = new AbortController();
  using _interrupt = terminal.onInterrupt(() => controller.abort());
  await using scope = new Scope();
  const { signal } = controller;
  const kvorum = await startTrialServer(scope, signal);
  return await rehearseCutover({ clients: { consul, kvorum }, clock: realClock, signal });
}

function assessSite(
  rehearsal: Rehearsal,
  members: readonly JsonObject[],
  maxPauseMs: number,
): Findings {
  const { differences, pauseMs, usage } = rehearsal;
  const losses = [...rehearsal.losses];
  const blockers = members
    .filter(({ Status }) => UNREACHABLE_STATUSES.has(Status))
    .map(({ Name }) => `Agent "${Name}" is not alive. Start it, or remove it with force-leave`);
  if (differences.length > 0) blockers.push(differences.join(". "));
  if (usage.datacenters.length > 1)
    blockers.push(
      `Kvorum cannot federate with Consul, which serves ${usage.datacenters.join(", ")}`,
    );
  const halfTtlMs = getSessionPauseLimitMs(usage);
  if (pauseMs >= halfTtlMs)
    blockers.push(`The pause would outlast half of a session's TTL of ${(2 * halfTtlMs) / 1000} s`);

  const servers = members.filter(({ Tags }) => asJsonObject(Tags)["role"] === "consul");
  // A datacenter without clients moves with downtime, which keeps the servers' registrations.
  if (servers.length === members.length) return { blockers, losses };
  if (pauseMs >= maxPauseMs)
    blockers.push(`The pause would exceed -max-pause of ${maxPauseMs / 1000} s`);
  for (const { Name } of servers) {
    const message = `Server "${Name}" has services or sessions, which a cutover cannot move`;
    if (usage.sessions.some(({ node }) => node === Name)) blockers.push(message);
    else if (usage.services.some(({ node }) => node === Name))
      losses.push({ kind: "server-services", message });
  }
  return { blockers, losses };
}

/** Prints the findings, and returns the exit status. */
function printFindings(
  { blockers, losses }: Findings,
  accepted: readonly LossKind[],
  print: (line: string) => void,
): number {
  const refused = losses.filter(({ kind }) => !accepted.includes(kind));
  for (const blocker of blockers) print(`Problem: ${blocker}`);
  for (const loss of losses)
    print(`${refused.includes(loss) ? "Problem" : "Warning"}: ${loss.message}`);
  if (refused.length > 0) print(`To accept these losses, add ${formatAcceptLossFlag(refused)}`);
  if (blockers.length > 0 || refused.length > 0) return 2;
  print("No problems found");
  return 0;
}
