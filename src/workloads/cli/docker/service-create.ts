import type { DockerCommand } from "../../../cli/docker/command.ts";
import { FIRST_REVISION } from "../../../model/workload/index.ts";
import { waitUnlessDetached } from "./converge.ts";
import { buildRegistryAuthHeaders } from "./registry-auth.ts";
import { SERVICE_CREATE_FLAGS } from "./service-flags.ts";
import { buildServiceSpec } from "./service-spec.ts";

export const serviceCreateCommand: DockerCommand = {
  usage: "service create [OPTIONS] IMAGE [COMMAND] [ARG...]",
  writes: true,
  help: 'Create a new service: a program that the cluster keeps running with the specified number of replicas\n\nIf the image name is "process", the remaining arguments run as a plain process instead of a container. The PORT environment\nvariable contains a free port for the process to use.',
  flags: SERVICE_CREATE_FLAGS,
  async execute({ flags, args, terminal, api }) {
    const body = await buildServiceSpec({ flags, args, api, env: terminal.env });
    const created = await api.request("POST", "/services/create", {
      body,
      headers: await buildRegistryAuthHeaders(body, { flags, terminal }),
    });
    for (const warning of created.Warnings ?? []) terminal.error(warning);
    const id = created.ID ?? "";
    terminal.print(id);
    return waitUnlessDetached({ api, flags, terminal }, id, { revision: FIRST_REVISION });
  },
};
