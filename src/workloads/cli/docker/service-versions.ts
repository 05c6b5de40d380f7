import type { DockerCommand } from "../../../cli/docker/command.ts";
import { formatHumanDuration } from "../../../cli/docker/display.ts";
import { formatDockerTable } from "../../../cli/docker/table.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../../../cli/json-format.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import type { RebalancePlan } from "../../../model/workload/index.ts";
import { waitUnlessDetached } from "./converge.ts";
import { getSwarmObject, SWARM_OBJECT_KINDS } from "./objects.ts";
import { SERVICE_UPDATE_FLAGS } from "./service-flags.ts";

export const serviceVersionsCommand: DockerCommand = {
  usage: "service versions [OPTIONS] SERVICE",
  writes: false,
  help: "List the versions that a service can be rolled back to, newest first",
  flags: [JSON_FORMAT_FLAG],
  async execute({ args: [name = ""], api, flags, terminal }) {
    const versions = await api.get(`/services/${encodeURIComponent(name)}/versions`);
    const { parseJsonTime, realClock } = await import("../../../lib/platform/index.ts");
    const now = realClock.wall();
    const rows = versions.map((version) => {
      const { Image = "", Command = [], Args = [] } = version.Spec.TaskTemplate.ContainerSpec ?? {};
      const age = formatHumanDuration(now - parseJsonTime(version.ReplacedAt));
      return [String(version.Number), `${age} ago`, Image, [...Command, ...Args].join(" ")];
    });
    if (wantsJson(flags)) terminal.print(writeJson(versions as unknown as JsonValue));
    else terminal.write(formatDockerTable([["VERSION", "REPLACED", "IMAGE", "COMMAND"], ...rows]));
    return 0;
  },
};

export const servicePromoteCommand: DockerCommand = {
  usage: "service promote [OPTIONS] SERVICE",
  writes: true,
  help: "Resume an update that is paused after its canaries, and update the remaining tasks",
  flags: SERVICE_UPDATE_FLAGS.filter(({ name }) => name === "detach" || name === "quiet"),
  async execute(call) {
    const { args, api, terminal, flags } = call;
    const [name = ""] = args;
    const { ID: id } = await getSwarmObject(call, SWARM_OBJECT_KINDS.service, name);
    const { Revision: revision } = await api.inspect("/services", id, { query: { revision: 1 } });
    await api.request("POST", `/services/${id}/promote`);
    terminal.print(name);
    return waitUnlessDetached({ api, flags, terminal }, id, { revision });
  },
};

export const serviceRebalanceCommand: DockerCommand = {
  usage: "service rebalance [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Move tasks to nodes with more free capacity, for example after adding a node\n\nIf no service is specified, all services are rebalanced. Services with the label kvorum.rebalance=auto are rebalanced automatically.",
  flags: [
    { name: "dry-run", kind: "bool", help: "Show which tasks would move without moving them" },
  ],
  async execute({ args, api, terminal, flags }) {
    const isDryRun = flags.bool("dry-run");
    const { moves, fixed } = await api.request<RebalancePlan>(
      isDryRun ? "GET" : "POST",
      "/swarm/rebalance",
      {
        query: { service: args },
      },
    );
    const verb = isDryRun ? "would move" : "moves";
    for (const { task, from, to, delay } of moves)
      terminal.print(`${task} ${verb} from ${from} to ${to}${delay ? ` ${delay}` : ""}`);
    if (moves.length === 0) terminal.print("No tasks need to be moved");
    for (const { service, because } of fixed) terminal.print(`${service} was skipped: ${because}`);
    return 0;
  },
};
