import { sleepUnlessAborted } from "../../../api/client/index.ts";
import { isProjectObject, planComposeDown } from "../../../api/compose/index.ts";
import { realClock } from "../../../lib/platform/index.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { DockerCommand } from "../command.ts";
import { DRY_RUN_FLAG, PROJECT_FLAGS, readDeployedProject } from "./project.ts";
import { POLL_INTERVAL_MS } from "./wait.ts";
import { printChanges, readNamespace, sendApplyRequest } from "./workload-api.ts";

const DEFAULT_TIMEOUT_SECONDS = 60;

export const composeDownCommand: DockerCommand = {
  usage: "compose down [OPTIONS] [SERVICE...]",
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
      help: "Not supported; run `docker image prune --all` on the nodes instead",
    },
    {
      name: "timeout",
      short: "t",
      kind: "int",
      help: "Seconds to wait for the tasks to stop (default 60)",
    },
  ],
  minArgs: 0,
  async run(call) {
    const { api, args, flags, terminal } = call;
    if (flags.has("rmi"))
      throw new BadRequestError(
        "--rmi is not supported, because each node stores its own images. Nothing was removed. Run the command without --rmi, then `docker image rm` or `docker image prune --all` on the nodes",
      );
    const { name, contents, services } = await readDeployedProject(call);
    const dryRun = flags.bool("dry-run");
    const request = planComposeDown(name, contents, {
      services: args.length === 0 ? undefined : services.map(({ spec }) => spec.Name),
      removesVolumes: flags.bool("volumes"),
    });
    if (request.remove?.length === 0) {
      terminal.error(`Nothing to remove in the project ${name}`);
      return 0;
    }
    printChanges(terminal, await sendApplyRequest(api, { ...request, dryRun }), dryRun);
    if (dryRun) return 0;
    const ids = new Set(services.map(({ id }) => id));
    const deadline = realClock.now() + flags.int("timeout", DEFAULT_TIMEOUT_SECONDS) * 1000;
    for (;;) {
      const { tasks, volumes } = await readNamespace(api, name);
      const isBusy =
        tasks.some(({ serviceId }) => ids.has(serviceId)) ||
        volumes.some((volume) => volume.removing === true && isProjectObject(name, volume));
      if (!isBusy) return 0;
      if (realClock.now() >= deadline) {
        terminal.error(
          "Warning: some nodes have not finished; the removal continues in the background",
        );
        return 0;
      }
      await sleepUnlessAborted(POLL_INTERVAL_MS);
    }
  },
};
