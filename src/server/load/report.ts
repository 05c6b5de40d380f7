import { TimeSlicer, waitAtMost } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { type ByteString, byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { sortInSteps } from "../../lib/util/sort-steps.ts";
import { filterInSteps } from "../../lib/util/steps.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import type { ClusterLoad, LoadGroup, LoadRow, MethodRequest } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";

/** A list has this many rows with the most calls, and as many with the most watches. */
const SHOWN_ROWS = 10;
/** A server reports more, because a caller may spread its calls over all servers. */
const ROWS_PER_SERVER = 100;
const SERVER_TIMEOUT_MS = 4_000;

const CAN_READ: Readonly<Record<LoadGroup, (authorizer: Authorizer, name: string) => boolean>> = {
  Tokens: (authorizer) => authorizer.allowsGlobal("acl", "read"),
  Agents: (authorizer, name) => authorizer.allows("node", name, "read"),
  Prefixes: (authorizer, name) => authorizer.allows("key", name, "read"),
  Services: (authorizer, name) => authorizer.allows("service", name, "read"),
};

/** Adds up the load of the servers that respond. It needs no leader. */
export async function readClusterLoad(
  context: ServerContext,
  { isLocal, options }: MethodRequest<"Operator.Load">,
): Promise<ClusterLoad> {
  const { raft, rpc, settings, platform } = context;
  const own = await readServerLoad(context, options.token);
  if (isLocal === true) return own;
  const others = raft.status().configuration.servers.filter(({ id }) => id !== settings.id);
  const responses = await Promise.all(
    others.map((server) => {
      const call = rpc.call(server, "Operator.Load", { isLocal: true, options });
      return waitAtMost(platform.clock, SERVER_TIMEOUT_MS, call).catch(crashOnBug);
    }),
  );
  const reports = [own, ...responses.filter((report) => report !== undefined)];
  const groups = await buildGroups(context, function* (group) {
    const rows = yield* sumByName(reports.flatMap((report) => report[group]));
    return yield* selectBusiest(rows, SHOWN_ROWS);
  });
  return {
    ...groups,
    Unreported: others.flatMap(({ address }, at) => (responses[at] === undefined ? address : [])),
    Partial: reports.some(({ Partial }) => Partial),
  };
}

async function readServerLoad(context: ServerContext, token: string): Promise<ClusterLoad> {
  const { access, load, state } = context;
  const authorizer = access.settings.enabled ? access.tokens.authorizer(token) : undefined;
  let isPartial = false;
  const groups = await buildGroups(context, function* (group) {
    const rows = yield* sumByName(load.listRows(group));
    const readable = yield* filterInSteps(
      rows,
      ({ Name }) => authorizer === undefined || CAN_READ[group](authorizer, Name),
    );
    isPartial ||= readable.length < rows.length;
    return yield* selectBusiest(readable, ROWS_PER_SERVER);
  });
  return {
    ...groups,
    Tokens: groups.Tokens.map((row) => ({
      ...row,
      Description: state.acl.get("aclTokens", row.Name).value?.description ?? "",
    })),
    Prefixes: groups.Prefixes.map((row) => ({
      ...row,
      Name: byteStringToUtf8(row.Name as ByteString),
    })),
    Unreported: [],
    Partial: isPartial,
  };
}

async function buildGroups(
  { platform }: ServerContext,
  build: (group: LoadGroup) => Generator<void, readonly LoadRow[]>,
): Promise<Pick<ClusterLoad, LoadGroup>> {
  const slicer = new TimeSlicer(platform.clock);
  return {
    Tokens: await slicer.drive(build("Tokens")),
    Agents: await slicer.drive(build("Agents")),
    Prefixes: await slicer.drive(build("Prefixes")),
    Services: await slicer.drive(build("Services")),
  };
}

function* sumByName(rows: Iterable<LoadRow>): Generator<void, readonly LoadRow[]> {
  const sums = new Map<string, LoadRow>();
  for (const row of rows) {
    const { Reads = 0, Writes = 0, Watches = 0 } = sums.get(row.Name) ?? {};
    sums.set(row.Name, {
      ...row,
      Reads: Reads + row.Reads,
      Writes: Writes + row.Writes,
      Watches: Watches + row.Watches,
    });
    yield;
  }
  return [...sums.values()];
}

function* selectBusiest(
  rows: readonly LoadRow[],
  count: number,
): Generator<void, readonly LoadRow[]> {
  const byCalls = yield* sortInSteps([...rows], (a, b) => b.Reads + b.Writes - a.Reads - a.Writes);
  const watched = yield* filterInSteps(rows, ({ Watches }) => Watches > 0);
  const byWatches = yield* sortInSteps(watched, (a, b) => b.Watches - a.Watches);
  return [...new Set([...byCalls.slice(0, count), ...byWatches.slice(0, count)])];
}
