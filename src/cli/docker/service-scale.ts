import { goQuote } from "../../lib/util/go-quote.ts";
import type { DockerCall, DockerCommand } from "./command.ts";
import { awaitService } from "./converge.ts";
import { EngineRefusal } from "./engine-api.ts";
import { numberIn, objectIn, textIn } from "./json.ts";
import { edited } from "./spec/edit.ts";
import { KINDS, thing } from "./things.ts";

export const serviceScale: DockerCommand = {
  usage: "service scale SERVICE=REPLICAS [SERVICE=REPLICAS...]",
  help: "Scale one or multiple replicated services",
  flags: [{ name: "detach", short: "d", kind: "bool", help: "Exit immediately instead of waiting for the service to converge" }],
  least: 1,
  async run(call) {
    const { args, flags, api, terminal } = call;
    const odd = args.find((arg) => !/^[^=]+=/.test(arg));
    if (odd !== undefined) {
      terminal.error(`Invalid scale specifier '${odd}'.\nSee 'kvorum service scale --help'.\n\nUsage:  kvorum ${this.usage}\n\n${this.help}`);
      return 1;
    }
    const faults: string[] = [];
    const scaled: string[] = [];
    for (const arg of args) {
      const [name = "", replicas = ""] = arg.split(/=(.*)/s);
      const result = await scale(call, name, replicas);
      if ("fault" in result) faults.push(`${name}: ${result.fault}`);
      else {
        terminal.print(`${name} scaled to ${replicas}`);
        scaled.push(result.id);
      }
    }
    let code = 0;
    if (!flags.bool("detach")) for (const id of scaled) code = Math.max(code, await awaitService(api, id, terminal));
    if (faults.length > 0) terminal.error(faults.join("\n"));
    return faults.length > 0 ? 1 : code;
  },
};

async function scale(call: DockerCall, name: string, replicas: string): Promise<{ readonly id: string } | { readonly fault: string }> {
  if (!/^\d+$/.test(replicas)) return { fault: `invalid replicas value ${replicas}: strconv.ParseUint: parsing ${goQuote(replicas)}: invalid syntax` };
  try {
    const service = await thing(call, KINDS.service, name);
    const spec = objectIn(service, "Spec");
    const [mode = ""] = Object.keys(objectIn(spec, "Mode"));
    const path = { Replicated: "Mode.Replicated.Replicas", ReplicatedJob: "Mode.ReplicatedJob.TotalCompletions" }[mode];
    if (path === undefined) return { fault: "scale can only be used with replicated or replicated-job mode" };
    const id = textIn(service, "ID");
    await call.api.ask("POST", `/services/${id}/update`, {
      query: { version: numberIn(service, "Version.Index") },
      body: edited(spec, path, Number(replicas)),
    });
    return { id };
  } catch (error) {
    if (error instanceof EngineRefusal) return { fault: error.shown };
    throw error;
  }
}
