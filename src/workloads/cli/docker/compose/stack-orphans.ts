// A stack has no owner in the store, so only the client knows which services its files define.

import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { EngineApiClient } from "../../../../cli/docker/engine-api.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import {
  type EngineService,
  findNewlySharedData,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";
import { ENDED_STATES } from "./removal.ts";

/** Rejects if one of `specs` would start to write to the data of an active orphan of the stack. */
export async function checkOrphanedWriters(
  { api, terminal }: DockerCommandContext,
  specs: readonly ServiceSpec[],
  deployed: readonly EngineService[],
): Promise<void> {
  if (/^(1|true)$/i.test(terminal.env["COMPOSE_IGNORE_ORPHANS"] ?? "")) return;
  const rows = new Map(deployed.map(({ ID, Spec }) => [Spec.Name, { id: ID, spec: Spec }]));
  for (const [name, orphan] of rows) {
    if (specs.some(({ Name }) => Name === name)) continue;
    for (const spec of specs) {
      const data = findNewlySharedData(spec, rows.get(spec.Name), orphan);
      if (data === undefined || (await isIdle(api, orphan.id, orphan.spec))) continue;
      throw new BadRequestError(
        `The service ${spec.Name} would write to ${data} while ${name} does, which the files no longer define. Two writers can corrupt a database. To replace ${name}, add --prune; to share the data, define both services or set COMPOSE_IGNORE_ORPHANS=1`,
      );
    }
  }
}

/** Reports whether a service is a job or scaled to 0, and all of its tasks have ended. */
async function isIdle(api: EngineApiClient, id: string, { Mode }: ServiceSpec): Promise<boolean> {
  const isJob = Mode.ReplicatedJob !== undefined || Mode.GlobalJob !== undefined;
  if (!isJob && Mode.Replicated?.Replicas !== 0) return false;
  const tasks = await api.list("/tasks", { filters: { service: [id] } });
  return tasks.every(({ Status }) => ENDED_STATES.includes(Status.State));
}
