import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import { EngineResponseError } from "../../../cli/docker/engine-api.ts";
import { quoteGoString } from "../../../lib/util/encoding/go-quote.ts";
import { waitForServiceConvergence } from "./converge.ts";
import { getSwarmObject, SWARM_OBJECT_KINDS } from "./objects.ts";
import { setValueAtPath } from "./spec/edit.ts";

export const serviceScaleCommand: DockerCommand = {
  usage: "service scale SERVICE=REPLICAS [SERVICE=REPLICAS...]",
  writes: true,
  help: "Scale one or multiple replicated services",
  flags: [
    {
      name: "detach",
      short: "d",
      kind: "bool",
      help: "Exit immediately instead of waiting for the service to converge",
    },
  ],
  async execute(call) {
    const { args, flags, api, terminal } = call;
    const malformed = args.find((arg) => !/^[^=]+=/.test(arg));
    if (malformed !== undefined) {
      terminal.error(
        `Invalid scale specifier '${malformed}'.\nSee 'kvorum service scale --help'.\n\nUsage:  kvorum ${this.usage}\n\n${this.help}`,
      );
      return 1;
    }
    const errors: string[] = [];
    const scaled: string[] = [];
    for (const arg of args) {
      const [name = "", replicas = ""] = arg.split(/=(.*)/s);
      const result = await scale(call, name, replicas);
      if ("failure" in result) errors.push(`${name}: ${result.failure}`);
      else {
        terminal.print(`${name} scaled to ${replicas}`);
        scaled.push(result.id);
      }
    }
    let code = 0;
    if (!flags.bool("detach"))
      for (const id of scaled)
        code = Math.max(code, await waitForServiceConvergence(api, id, terminal));
    if (errors.length > 0) terminal.error(errors.join("\n"));
    return errors.length > 0 ? 1 : code;
  },
};

async function scale(
  call: DockerCommandContext,
  name: string,
  replicas: string,
): Promise<{ readonly id: string } | { readonly failure: string }> {
  if (!/^\d+$/.test(replicas))
    return {
      failure: `invalid replicas value ${replicas}: strconv.ParseUint: parsing ${quoteGoString(replicas)}: invalid syntax`,
    };
  try {
    const service = await getSwarmObject(call, SWARM_OBJECT_KINDS.service, name);
    const { Replicated, ReplicatedJob } = service.Spec.Mode;
    const path = Replicated
      ? "Mode.Replicated.Replicas"
      : ReplicatedJob && "Mode.ReplicatedJob.TotalCompletions";
    if (path === undefined)
      return { failure: "scale can only be used with replicated or replicated-job mode" };
    const id = service.ID;
    const updated = await call.api.request("POST", `/services/${id}/update`, {
      query: { version: service.Version.Index },
      body: setValueAtPath(service.Spec, path, Number(replicas)),
    });
    for (const warning of updated.Warnings ?? []) call.terminal.error(warning);
    return { id };
  } catch (error) {
    if (error instanceof EngineResponseError) return { failure: error.displayMessage };
    throw error;
  }
}
