import {
  type HttpApiRequest,
  queryParam,
  type Route,
  type RouteResponse,
} from "../../../api/consul/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { tryParseDurationMs } from "../../../lib/util/duration.ts";
import { BadRequestError, getErrorMessage } from "../../../lib/util/errors.ts";
import { LOSS_KINDS, parseLossKinds } from "../../../model/index.ts";
import { Coordinator, type Site } from "../cutover/coordinator.ts";
import { findStrayWrites } from "../cutover/direct-writes.ts";
import { DEFAULT_MAX_PAUSE_MS, MAX_PAUSE_MS } from "../cutover/limits.ts";
import { findBlockers, findStrandedServices, listAgentNames } from "../cutover/preflight.ts";
import { getOtherStore, STORE_TITLES } from "../cutover/store.ts";

type Report = (line: string) => void;

const COMMON = {
  path: "/v1/operator/kvorum/migration",
  parameters: [],
} as const;

/** Returns the routes behind `kvorum migrate`. The stores authorize them with the caller's token. */
export function createOperatorRoutes(openSite: (token: string) => Site): readonly Route[] {
  return [
    {
      ...COMMON,
      method: "GET",
      description: "Describe the migration",
      responses: { 200: "The active store, and what prevents a cutover" },
      handle: (call) => describeMigration(openSite(call.token)),
    },
    {
      ...COMMON,
      method: "PUT",
      description: "Make the other store active",
      parameters: [
        queryParam("dry-run", "presence", "Only run the checks"),
        queryParam("force", "presence", "Accept losses of every kind"),
      ],
      responses: { 200: "Lines of JSON with `Message`. The last has `Error`, which may be empty" },
      handle: (call) => startCutover(openSite(call.token), call),
    },
  ];
}

function startCutover(site: Site, { query }: HttpApiRequest): RouteResponse {
  const to = query.get("to");
  if (to !== "consul" && to !== "kvorum")
    throw new BadRequestError('"to" must be "kvorum" or "consul"');
  const maxPauseMs = tryParseDurationMs(query.get("max-pause") || `${DEFAULT_MAX_PAUSE_MS}ms`) ?? 0;
  if (maxPauseMs <= 0 || maxPauseMs > MAX_PAUSE_MS)
    throw new BadRequestError(`"max-pause" must be a duration of up to ${MAX_PAUSE_MS / 1000}s`);
  const kinds = parseLossKinds(query.get("accept-loss") ?? "");
  const flags = {
    isDryRun: query.has("dry-run"),
    acceptedLosses: query.has("force") ? LOSS_KINDS : kinds,
  };
  return streamProgress((report, signal) =>
    new Coordinator(site, { to, maxPauseMs, ...flags, report, signal }).run(),
  );
}

async function describeMigration(site: Site): Promise<RouteResponse> {
  const { record } = await site.stores[site.participant.record.store].readRecord();
  // A restored snapshot can contain an outdated record.
  const known = site.participant.record;
  const { store, holdMs } = record !== undefined && record.version > known.version ? record : known;
  const members = site.listMembers();
  const participants = members.filter(({ role }) => role === "participant");
  const active = site.stores[store];
  const standby = getOtherStore(store);
  const usage = await active.readUsage();
  const problems = [
    ...findBlockers(members, await active.readConfirmations(), usage),
    ...(store === "consul" ? findStrandedServices(members, usage) : []),
    ...(await findStrayWrites(site.stores, standby).catch((error: unknown) => {
      crashOnBug(error);
      return [getErrorMessage(error)];
    })),
  ];
  const body = JSON.stringify({
    Active: STORE_TITLES[store],
    Standby: STORE_TITLES[standby],
    InProgress: holdMs > 0,
    Agents: listAgentNames(members).length,
    MigratingAgents: participants.length,
    Problems: problems,
  });
  return { status: 200, contentType: "application/json", headers: [], json: true, body };
}

/** Runs a task while the response is open, and aborts its signal if the client disconnects. */
function streamProgress(
  task: (report: Report, signal: AbortSignal) => Promise<void>,
): RouteResponse {
  const encode = (event: object): string => `${JSON.stringify(event)}\n`;
  return {
    status: 200,
    contentType: "application/x-ndjson",
    headers: [],
    json: false,
    body: {
      listen(sink) {
        const controller = new AbortController();
        task((Message) => sink.write(encode({ Message })), controller.signal).then(
          () => sink.end(encode({ Error: "" })),
          (error: unknown) => {
            crashOnBug(error);
            sink.end(encode({ Error: getErrorMessage(error) }));
          },
        );
        return { [Symbol.dispose]: () => controller.abort() };
      },
    },
  };
}
