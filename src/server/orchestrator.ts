import type { SwarmChange, TaskReport } from "../model/index.ts";
import { done, propose, type ServerContext } from "./context.ts";
import { silentServerMs } from "./limits.ts";
import type { OrchestratorContext } from "./orchestrator-port.ts";
import type { MemberSource } from "./ports.ts";
import { PresumedLost } from "./presumed-lost.ts";
import { type SwarmView, WatchSet } from "./state/index.ts";

/** The server's own parts, as an orchestrator sees them. */
export function orchestratorContext(context: ServerContext, pool: MemberSource | undefined): OrchestratorContext {
  const { platform, raft, logVersions, state, settings, leadership, members } = context;
  const lost = new PresumedLost(pool, platform.clock);
  return {
    platform,
    logger: context.logger.named("orchestrator"),
    datacenter: settings.datacenter,
    agentId: settings.id,
    view: () => state.swarm.view(),
    onceChanged: (changed) => {
      const watch = new WatchSet();
      state.swarm.watch(watch, "clusters", "nodes", "services", "tasks", "networks", "secrets", "configs");
      return watch.wait(changed);
    },
    write: async (changes, { whole }) => done(await propose(context, "swarm.write", { changes, whole, at: platform.clock.wall() })),
    report: async (reports) => {
      const at = platform.clock.wall();
      if (logVersions.common > 0) return done(await propose(context, "swarm.report", { reports, at }));
      return done(await propose(context, "swarm.write", { changes: withStatuses(state.swarm.view(), reports), whole: false, at }));
    },
    members: () => lost.judge(members.members()),
    onMembersChanged: (listener) => lost.onChange(listener),
    silentServers: () =>
      new Set(raft.status().peers.flatMap(({ id, lastContactMs = Number.POSITIVE_INFINITY }) => (lastContactMs > silentServerMs ? [id] : []))),
    removeServer: async (agentId) => {
      const server = raft.status().configuration.servers.find(({ id }) => id === agentId);
      if (server !== undefined && server.id !== settings.id) await raft.changeMembership({ kind: "remove", id: server.id });
    },
    leader: () => leadership.view.leader?.id,
  };
}

/** Reports as servers read them that do not know any: whole rows of their tasks. One that is gone is written nowhere. */
function withStatuses({ tasks }: SwarmView, reports: readonly TaskReport[]): readonly SwarmChange[] {
  return reports.map(({ taskId, seen, status }) => {
    const task = tasks.get(taskId);
    return task === undefined ? { table: "tasks", seen, delete: taskId } : { table: "tasks", seen, put: { ...task, status } };
  });
}
