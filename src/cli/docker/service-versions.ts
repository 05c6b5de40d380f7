import { isJsonObject, type JsonObject } from "../../lib/util/json.ts";
import type { DockerCommand } from "./command.ts";
import { waitForServiceConvergence } from "./converge.ts";
import { formatHumanDuration } from "./display.ts";
import { getArrayAtPath, getNumberAtPath, getStringAtPath } from "./json.ts";
import { getSwarmObject, SWARM_OBJECT_KINDS } from "./objects.ts";
import { SERVICE_UPDATE_FLAGS } from "./service-flags.ts";
import { formatDockerTable } from "./table.ts";

export const serviceVersionsCommand: DockerCommand = {
  usage: "service versions SERVICE",
  help: "List the versions that a service can be rolled back to, newest first",
  flags: [],
  minArgs: 1,
  maxArgs: 1,
  async run({ args: [name = ""], api, terminal }) {
    const versions = await api.list(`/services/${encodeURIComponent(name)}/versions`);
    const { parseJsonTime, realClock } = await import("../../lib/platform/index.ts");
    const now = realClock.wall();
    const rows = versions.map((version) => {
      const container = "Spec.TaskTemplate.ContainerSpec";
      const command = [
        ...getArrayAtPath(version, `${container}.Command`),
        ...getArrayAtPath(version, `${container}.Args`),
      ].join(" ");
      return [
        String(getNumberAtPath(version, "Number")),
        `${formatHumanDuration(now - parseJsonTime(getStringAtPath(version, "ReplacedAt")))} ago`,
        getStringAtPath(version, `${container}.Image`),
        command,
      ];
    });
    terminal.write(formatDockerTable([["VERSION", "REPLACED", "IMAGE", "COMMAND"], ...rows]));
    return 0;
  },
};

export const servicePromoteCommand: DockerCommand = {
  usage: "service promote [OPTIONS] SERVICE",
  help: "Resume an update that is paused after its canaries, and update the remaining tasks",
  flags: SERVICE_UPDATE_FLAGS.filter(({ name }) => name === "detach" || name === "quiet"),
  minArgs: 1,
  maxArgs: 1,
  async run(call) {
    const { args, api, terminal, flags } = call;
    const [name = ""] = args;
    const id = getStringAtPath(await getSwarmObject(call, SWARM_OBJECT_KINDS.service, name), "ID");
    await api.request("POST", `/services/${id}/promote`);
    terminal.print(name);
    return flags.bool("detach")
      ? 0
      : waitForServiceConvergence(
          api,
          id,
          flags.bool("quiet") ? { ...terminal, print: () => undefined } : terminal,
        );
  },
};

export const serviceRebalanceCommand: DockerCommand = {
  usage: "service rebalance [OPTIONS] [SERVICE...]",
  help: "Move tasks to nodes with more free capacity, for example after adding a node\n\nIf no service is specified, all services are rebalanced. Services with the label kvorum.rebalance=auto are rebalanced automatically.",
  flags: [
    { name: "dry-run", kind: "bool", help: "Show which tasks would move without moving them" },
  ],
  minArgs: 0,
  async run({ args, api, terminal, flags }) {
    const isDryRun = flags.bool("dry-run");
    const plan = await api.request(isDryRun ? "GET" : "POST", "/swarm/rebalance", {
      query: { service: args },
    });
    const moves = getArrayAtPath(plan, "moves").filter(isJsonObject);
    for (const move of moves) terminal.print(formatMove(move, isDryRun));
    if (moves.length === 0) terminal.print("No tasks need to be moved");
    for (const one of getArrayAtPath(plan, "fixed").filter(isJsonObject))
      terminal.print(
        `${getStringAtPath(one, "service")} was skipped: ${getStringAtPath(one, "because")}`,
      );
    return 0;
  },
};

function formatMove(move: JsonObject, isDryRun: boolean): string {
  return `${getStringAtPath(move, "task")} ${isDryRun ? "would move" : "moves"} from ${getStringAtPath(move, "from")} to ${getStringAtPath(move, "to")}`;
}
