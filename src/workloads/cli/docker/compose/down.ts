import type { DockerCommand } from "../../../../cli/docker/command.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import {
  type ApplyResult,
  hasRestrictedRoute,
  type ServiceRow,
} from "../../../../model/workload/index.ts";
import { isTaskLive, planComposeDown } from "../../../api/compose/index.ts";
import { DRY_RUN_FLAG, PROJECT_FLAGS, readDeployedProject } from "./project.ts";
import { waitForLocalNetworks, waitForRemoval } from "./removal.ts";
import { setRunState, splitIntoWaves, TIMEOUT_FLAG } from "./run-state.ts";
import { selectServices } from "./selection.ts";
import { pollNamespace } from "./wait.ts";
import { printChanges, sendApplyRequest } from "./workload-api.ts";

export const composeDownCommand: DockerCommand = {
  usage: "compose down [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Remove the services, networks, secrets and configs of a project\n\nVolumes remain, and the next deployment finds them on their nodes.",
  flags: [
    ...PROJECT_FLAGS,
    DRY_RUN_FLAG,
    {
      name: "volumes",
      short: "v",
      kind: "bool",
      help: "Also delete the project's named and anonymous volumes, with their data",
    },
    {
      name: "remove-orphans",
      kind: "bool",
      help: "Accepted for compatibility; all services of the project are removed",
    },
    {
      name: "rmi",
      kind: "string",
      help: "Not supported; run `docker image rm` on the nodes instead",
    },
    TIMEOUT_FLAG,
  ],
  async execute(call) {
    const { api, args, flags, terminal } = call;
    if (flags.has("rmi"))
      throw new BadRequestError(
        "--rmi is not supported, because each node stores its own images. Nothing was removed. Run the command without --rmi, then `docker image rm` on the nodes. Avoid `docker image prune --all`, which also deletes the built images of stopped services and scheduled jobs",
      );
    const select = args.length === 0 ? readDeployedProject : selectServices;
    const { name, contents, services } = await select(call);
    const dryRun = flags.bool("dry-run");
    const { remove = [], ...request } = planComposeDown(name, contents, {
      services: args.length === 0 ? undefined : services.map(({ spec }) => spec.Name),
      removesVolumes: flags.bool("volumes"),
    });
    if (remove.length === 0) {
      terminal.error(`Nothing to remove in the project ${name}`);
      if (flags.bool("volumes"))
        terminal.error(
          `Docker keeps any volume that the cluster does not know, as after a dev agent's restart. To find one for docker volume rm, run: docker volume ls --filter name=${name}_`,
        );
      return 0;
    }
    const apply = async (some: typeof remove, isDryRun: boolean): Promise<ApplyResult> =>
      sendApplyRequest(api, { ...request, remove: some, dryRun: isDryRun });
    // The removal takes several requests, so first check that the leader accepts all of it.
    const plan = await apply(remove, true);
    if (dryRun) {
      printChanges(terminal, plan, true);
      return 0;
    }
    const graceMs = flags.has("timeout") ? Math.max(0, flags.int("timeout", 0)) * 1000 : undefined;
    const removeAndWait = async (some: typeof remove, rows: readonly ServiceRow[]) => {
      if (graceMs !== undefined) await setRunState(api, rows, "stop", { graceMs });
      const { tasks } = await pollNamespace(api, terminal, name);
      const live = tasks.filter(
        (task) => isTaskLive(task) && rows.some(({ id }) => id === task.serviceId),
      );
      const result = await apply(some, false);
      printChanges(terminal, result);
      await waitForRemoval(call, name, live);
      await waitForLocalNetworks(call, result);
    };
    // A service may need its dependencies while it shuts down, so they are removed after it.
    const [last = [], ...earlier] = splitIntoWaves(services);
    let remaining = remove;
    for (const wave of earlier.reverse()) {
      // A service with a restricted route only stops for now, because an open route of a dependency
      // would take over its paths.
      const kept = wave.filter(({ spec }) => hasRestrictedRoute(spec));
      const removed = wave.filter((row) => !kept.includes(row));
      await setRunState(api, kept, "stop", { graceMs });
      const own = remaining.filter(
        (one) => one.kind === "service" && removed.some(({ spec }) => spec.Name === one.name),
      );
      remaining = remaining.filter((one) => !own.includes(one));
      await removeAndWait(own, wave);
    }
    await removeAndWait(remaining, last);
    return 0;
  },
};
