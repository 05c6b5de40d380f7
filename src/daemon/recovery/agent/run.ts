// One run of `kvorum recover` on a running server, up to the point at which the server must stop.
import { assert } from "../../../lib/util/assert.ts";
import { StateStore } from "../../../server/state/index.ts";
import { listUnseenMajority } from "../histories.ts";
import { type InstallTarget, installEpoch } from "../install.ts";
import { type InstallPlan, planRecovery, toReleasedLog } from "../plan.ts";
import {
  findReasonToStop,
  type Outcome,
  printPlan,
  type RecoveryRequest,
  type Reporter,
} from "../report.ts";
import { describeReplacedState, isRewind, previewAcls, readRewind } from "../rewind.ts";
import { examineLocations, isBackupGrowing } from "../sources/locations.ts";
import { joinSurveys, type Source, type Survey } from "../sources/source.ts";
import {
  examineServer,
  getLocationAccess,
  type LocalServer,
  pauseServer,
  releaseLogs,
} from "./local-server.ts";
import { PeerClient } from "./peer-client.ts";

/** Starts the new epoch. The caller must stop the server first, and start it again afterward. */
export type Installer = () => Promise<void>;

export async function runRecovery(
  server: LocalServer,
  secret: string,
  request: RecoveryRequest,
  reporter: Reporter,
): Promise<Outcome | Installer> {
  const { onProgress } = reporter;
  const clients = server
    .listPeers()
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map((peer) => new PeerClient(server, peer, secret));
  const findClient = (source: Source): PeerClient | undefined =>
    clients.find(({ peer }) => peer.id === source.log?.nodeId);
  const paused = new Set<string>();
  /** Pauses the servers among the sources. Returns false if all of them were already paused. */
  const pause = async (sources: readonly Source[]): Promise<boolean> => {
    const running = sources.filter(({ kind, name }) => kind === "server" && !paused.has(name));
    await Promise.all(running.map((source) => findClient(source)?.pause() ?? pauseServer(server)));
    for (const { name } of running) paused.add(name);
    return running.length > 0;
  };
  /** Returns `undefined` after pausing more servers, whose logs may have grown until then. */
  const runRound = async (): Promise<Outcome | Installer | undefined> => {
    const pausedBeforeTrace = new Set(paused);
    if (paused.has(server.name)) await server.platform.collectGarbage?.();
    await onProgress("Examining the servers and the backup");
    const servers = await Promise.all([
      examineServer(server),
      ...clients.map((client) => client.examine(request.isConfirmed)),
    ]);
    const peerBackups = await Promise.all(clients.map((client) => client.listBackups()));
    const others = await examineLocations(getLocationAccess(server), request.from, peerBackups);
    const survey = joinSurveys([...servers, others]);
    // Without a leader, a pause interrupts nothing, and saves reading the data twice.
    const isDown = survey.sources.every(
      ({ condition, leaderId }) => condition !== "leader" && !leaderId,
    );
    if (request.isConfirmed && isDown && (await pause(survey.sources))) return undefined;
    if (paused.has(server.name)) await server.platform.collectGarbage?.();
    const plan = await planRecovery(survey, {
      ...request,
      onProgress,
      isBackupGrowing: (sources) =>
        isBackupGrowing(getLocationAccess(server), request.from, sources),
    });
    const outcome = findReasonToStop(plan, request);
    const affected = plan.kind === "continue" ? plan.released : survey.sources;
    if (outcome === undefined && (await pause(affected))) return undefined;
    const isPreview = outcome !== undefined && plan.kind === "install";
    const options = { onProgress, restoresAcls: request.restoresAcls };
    const notes = isPreview ? await previewRewind(server, survey, plan, options) : [];
    await printPlan(reporter, survey, plan, request, notes);
    if (outcome !== undefined) return outcome;
    assert(
      affected.every(({ kind, name }) => kind !== "server" || pausedBeforeTrace.has(name)),
      "a server is paused before the examination that decides about its log",
    );
    if (plan.kind === "install") {
      const known = await examineRewind(server, survey, plan, options);
      return createInstaller(server, plan, { own: getOwnSource(survey), ...known }, reporter);
    }
    assert(plan.kind === "continue", "only two kinds of plan are carried out");
    const released = plan.released.map(toReleasedLog);
    await (findClient(plan.leader)?.release(released) ?? releaseLogs(server, released));
    reporter.print(
      "",
      "Done. The servers now join by themselves. Follow that with `kvorum status`.",
    );
    return "done";
  };
  // Each round is a separate call, so its plan can be garbage-collected before the next round.
  for (;;) {
    const result = await runRound();
    if (result !== undefined) return result;
  }
}

/** What a rewind knows about the state that it replaces. Empty if that state is not at hand. */
type RewindTarget = Pick<InstallTarget, "rewind" | "showsAllLocks">;
type RewindOptions = Parameters<typeof readRewind>[2];

function getOwnSource({ sources: [own] }: Survey): Source {
  assert(own !== undefined, "the first source is the local server");
  return own;
}

async function examineRewind(
  { raft, state, platform }: LocalServer,
  survey: Survey,
  plan: InstallPlan,
  options: RewindOptions,
): Promise<RewindTarget> {
  const own = getOwnSource(survey);
  if (!isRewind(plan, own)) return {};
  // A server that has had no leader since its start has not applied its log.
  const { appliedIndex, snapshotIndex } = raft.status();
  const isApplied =
    appliedIndex > snapshotIndex || (appliedIndex > 0 && appliedIndex >= own.end.index);
  if (!isApplied || raft.fault !== undefined)
    return { rewind: await readRewind(survey, own, options) };
  const replaced = describeReplacedState(state, Math.floor(platform.clock.wall()));
  const isComplete =
    listUnseenMajority(survey, plan.history).length === 0 &&
    [...plan.history.sources, ...plan.released].every(
      ({ epoch, end }) => epoch === own.epoch && end.index <= appliedIndex,
    );
  const { restoresAcls } = options;
  return { rewind: { replaced, isComplete, restoresAcls }, showsAllLocks: isComplete };
}

async function previewRewind(
  server: LocalServer,
  survey: Survey,
  plan: InstallPlan,
  options: RewindOptions,
): Promise<string[]> {
  if (!isRewind(plan, getOwnSource(survey))) return [];
  return previewAcls(plan, (await examineRewind(server, survey, plan, options)).rewind);
}

function createInstaller(
  server: LocalServer,
  plan: InstallPlan,
  target: RewindTarget & Pick<InstallTarget, "own">,
  reporter: Reporter,
): Installer {
  const { id, name, address, state } = server;
  const servers = [{ id, name, address, suffrage: "voter" } as const];
  // The caller holds the installer until the server has restarted. Taking the plan out of this
  // array lets its log entries be garbage-collected before then.
  const plans = [plan];
  const install = (): Promise<number> => {
    const taken = plans.pop();
    assert(taken !== undefined, "a plan is installed once");
    return installEpoch(taken, { ...server, servers, ...target, ...reporter });
  };
  return async () => {
    // The old, the rebuilt and the restarted server's state must not be in memory together.
    state.tables.rollBack(new StateStore({ pause: async () => {} }).tables.save());
    await server.platform.collectGarbage?.();
    const keys = await install();
    await server.platform.collectGarbage?.();
    reporter.print(
      "",
      `Recovered ${keys} keys. The other servers now join by themselves. Follow that with \`kvorum status\`.`,
    );
  };
}
