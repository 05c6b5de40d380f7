import { isJsonObject, type JsonObject } from "../../lib/util/json.ts";
import type { DockerCommand } from "./command.ts";
import { awaitService } from "./converge.ts";
import { listIn, numberIn, textIn } from "./json.ts";
import { UPDATE_FLAGS } from "./service-flags.ts";
import { humanDuration } from "./shown.ts";
import { dockerTable } from "./table.ts";
import { KINDS, thing } from "./things.ts";

export const serviceVersions: DockerCommand = {
  usage: "service versions SERVICE",
  help: "List the versions that a service can return to, the newest first",
  flags: [],
  least: 1,
  most: 1,
  async run({ args: [name = ""], api, terminal }) {
    const versions = await api.list(`/services/${encodeURIComponent(name)}/versions`);
    const { parseJsonTime, realClock } = await import("../../lib/platform/index.ts");
    const now = realClock.wall();
    const rows = versions.map((version) => {
      const container = "Spec.TaskTemplate.ContainerSpec";
      const command = [...listIn(version, `${container}.Command`), ...listIn(version, `${container}.Args`)].join(" ");
      return [
        String(numberIn(version, "Number")),
        `${humanDuration(now - parseJsonTime(textIn(version, "ReplacedAt")))} ago`,
        textIn(version, `${container}.Image`),
        command,
      ];
    });
    terminal.write(dockerTable([["VERSION", "REPLACED", "IMAGE", "COMMAND"], ...rows]));
    return 0;
  },
};

export const servicePromote: DockerCommand = {
  usage: "service promote [OPTIONS] SERVICE",
  help: "Update the other tasks of a service whose update waits after its canaries",
  flags: UPDATE_FLAGS.filter(({ name }) => name === "detach" || name === "quiet"),
  least: 1,
  most: 1,
  async run(call) {
    const { args, api, terminal, flags } = call;
    const [name = ""] = args;
    const id = textIn(await thing(call, KINDS.service, name), "ID");
    await api.ask("POST", `/services/${id}/promote`);
    terminal.print(name);
    return flags.bool("detach") ? 0 : awaitService(api, id, flags.bool("quiet") ? { ...terminal, print: () => undefined } : terminal);
  },
};

export const serviceRebalance: DockerCommand = {
  usage: "service rebalance [OPTIONS] [SERVICE...]",
  help: `Move tasks to nodes with more room, as after a node has joined

Without a service it looks at all of them. A service with the label kvorum.rebalance=auto does it by itself.`,
  flags: [{ name: "dry-run", kind: "bool", help: "Show which tasks would move, and move none" }],
  least: 0,
  async run({ args, api, terminal, flags }) {
    const isDry = flags.bool("dry-run");
    const plan = await api.ask(isDry ? "GET" : "POST", "/swarm/rebalance", { query: { service: args } });
    const moves = listIn(plan, "moves").filter(isJsonObject);
    for (const move of moves) terminal.print(moveText(move, isDry));
    if (moves.length === 0) terminal.print("No task has to move");
    for (const one of listIn(plan, "fixed").filter(isJsonObject)) terminal.print(`${textIn(one, "service")} stays as it is: ${textIn(one, "because")}`);
    return 0;
  },
};

function moveText(move: JsonObject, isDry: boolean): string {
  return `${textIn(move, "task")} ${isDry ? "would move" : "moves"} from ${textIn(move, "from")} to ${textIn(move, "to")}`;
}
