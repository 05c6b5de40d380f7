import type { DockerCommand } from "../../../cli/docker/command.ts";
import { EngineResponseError } from "../../../cli/docker/engine-api.ts";
import type { EngineService } from "../../../model/workload/index.ts";
import { parseFilterFlags } from "./format.ts";
import { printTasks, TASK_LIST_FLAGS } from "./task-list.ts";

export const servicePsCommand: DockerCommand = {
  usage: "service ps [OPTIONS] SERVICE [SERVICE...]",
  writes: false,
  help: "List the tasks of one or more services",
  flags: TASK_LIST_FLAGS,
  async execute(call) {
    const { args, api, flags, terminal } = call;
    const found: EngineService[] = [];
    const missing: string[] = [];
    for (const name of args) {
      try {
        found.push(await api.inspect("/services", name));
      } catch (error) {
        if (!(error instanceof EngineResponseError) || error.status !== 404) throw error;
        missing.push(`no such service: ${name}`);
      }
    }
    if (found.length > 0) {
      const filters = {
        ...parseFilterFlags(flags),
        service: found.map((service) => service.ID),
      };
      await printTasks(
        call,
        await api.list("/tasks", { filters }),
        flags.bool("no-trunc") || flags.bool("quiet"),
      );
    }
    if (missing.length === 0) return 0;
    terminal.error(missing.join("\n"));
    return 1;
  },
};
