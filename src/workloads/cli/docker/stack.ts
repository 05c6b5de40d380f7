import { sleepUnlessAborted } from "../../../api/client/index.ts";
import { failCommand } from "../../../cli/command-helpers.ts";
import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import { compareNaturally } from "../../../cli/docker/display.ts";
import { EngineResponseError } from "../../../cli/docker/engine-api.ts";
import {
  type EngineNetwork,
  type EngineSecretOrConfig,
  type EngineService,
  type EngineTask,
  hasRestrictedRoute,
  STACK_NAMESPACE_LABEL,
} from "../../../model/workload/index.ts";
import { LIST_FLAGS, parseFilterFlags, printList } from "./format.ts";
import { retryDuringOutage } from "./outage.ts";
import { printServices, SERVICE_LIST_QUERY } from "./service-list.ts";
import { printTasks, TASK_LIST_FLAGS } from "./task-list.ts";

const POLL_INTERVAL_MS = 200;

type StackObject = EngineService | EngineSecretOrConfig | EngineNetwork;

const buildStackFilter = (stack: string): { readonly label: readonly string[] } => ({
  label: [`${STACK_NAMESPACE_LABEL}=${stack}`],
});

function listStackServices(
  { api }: DockerCommandContext,
  stack: string,
): Promise<readonly EngineService[]> {
  return api.list("/services", { query: { status: "true" }, filters: buildStackFilter(stack) });
}

export const stackListCommand: DockerCommand = {
  usage: "stack ls [OPTIONS]",
  writes: false,
  help: "List stacks",
  flags: LIST_FLAGS.filter(({ name }) => name === "format"),
  async execute(call) {
    const counts = new Map<string, number>();
    for (const service of await call.api.list("/services", {
      filters: { label: [STACK_NAMESPACE_LABEL] },
    })) {
      const name = service.Spec.Labels?.[STACK_NAMESPACE_LABEL] ?? "";
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    const rows = [...counts]
      .sort(([a], [b]) => compareNaturally(a, b))
      .map(([Name, count]) => ({ Name, Services: String(count), Orchestrator: "Swarm" }));
    printList(call, rows, {
      columns: { Name: "NAME", Services: "SERVICES", Orchestrator: "ORCHESTRATOR" },
    });
    return 0;
  },
};

export const stackServicesCommand: DockerCommand = {
  usage: "stack services [OPTIONS] STACK",
  writes: false,
  help: "List the services in the stack",
  flags: LIST_FLAGS,
  async execute(call) {
    const [stack = ""] = call.args;
    const userFilters = parseFilterFlags(call.flags);
    const filters = {
      ...userFilters,
      label: [...(userFilters["label"] ?? []), ...buildStackFilter(stack).label],
    };
    const services = await call.api.list("/services", { query: SERVICE_LIST_QUERY, filters });
    if (services.length === 0) call.terminal.error(`Nothing found in stack: ${stack}`);
    else printServices(call, services);
    return 0;
  },
};

export const stackPsCommand: DockerCommand = {
  usage: "stack ps [OPTIONS] STACK",
  writes: false,
  help: "List the tasks in the stack",
  flags: TASK_LIST_FLAGS,
  async execute(call) {
    const [stack = ""] = call.args;
    const services = await listStackServices(call, stack);
    if (services.length === 0)
      return failCommand(call.terminal, `nothing found in stack: ${stack}`);
    const filters = {
      ...parseFilterFlags(call.flags),
      service: services.map((service) => service.ID),
    };
    await printTasks(call, await call.api.list("/tasks", { filters }));
    return 0;
  },
};

export const stackRemoveCommand: DockerCommand = {
  usage: "stack rm [OPTIONS] STACK [STACK...]",
  writes: true,
  help: "Remove one or more stacks",
  flags: [
    {
      name: "detach",
      short: "d",
      kind: "bool",
      help: "Do not wait for the tasks to stop (default true)",
    },
  ],
  async execute(call) {
    const failed: string[] = [];
    for (const stack of call.args) {
      const all = {
        service: await listStackServices(call, stack),
        ...(await listOtherResources(call, stack)),
      };
      if (Object.values(all).every((rows) => rows.length === 0)) {
        call.terminal.error(`Nothing found in stack: ${stack}`);
        continue;
      }
      const tasks = !call.flags.bool("detach", true) ? await listTaskIds(call, all.service) : [];
      // Restricted routes go last, because an open route would take over their paths.
      const last = new Set<StackObject>(all.service.filter(({ Spec }) => hasRestrictedRoute(Spec)));
      const compare = (a: StackObject, b: StackObject): number =>
        Number(last.has(a)) - Number(last.has(b)) || compareNaturally(getName(a), getName(b));
      // Remove services first, because resources cannot be removed while they are in use.
      for (const [kind, rows] of Object.entries(all)) {
        for (const row of [...rows].sort(compare)) {
          call.terminal.print(`Removing ${kind} ${getName(row)}`);
          const id = "ID" in row ? row.ID : row.Id;
          try {
            await call.api.request("DELETE", `/${kind}s/${id}`);
          } catch (error) {
            if (!(error instanceof EngineResponseError)) throw error;
            call.terminal.error(`Failed to remove ${kind} ${id}: ${error.displayMessage}`);
            if (!failed.includes(stack)) failed.push(stack);
          }
        }
      }
      if (!failed.includes(stack)) await waitForTaskRemoval(call, tasks);
    }
    for (const stack of failed)
      call.terminal.error(`Failed to remove some resources from stack: ${stack}`);
    return failed.length === 0 ? 0 : 1;
  },
};

async function listTaskIds(
  { api }: DockerCommandContext,
  services: readonly EngineService[],
): Promise<readonly string[]> {
  if (services.length === 0) return [];
  const filters = { service: services.map((service) => service.ID) };
  return (await api.list("/tasks", { filters })).map((task) => task.ID);
}

async function waitForTaskRemoval(
  { api, terminal }: DockerCommandContext,
  ids: readonly string[],
): Promise<void> {
  const isActive = (task: EngineTask): boolean =>
    ids.includes(task.ID) && ["starting", "running"].includes(task.Status.State);
  const listTasks = () => retryDuringOutage(terminal, () => api.list("/tasks"));
  while (ids.length > 0 && (await listTasks()).some(isActive))
    await sleepUnlessAborted(POLL_INTERVAL_MS);
}

async function listOtherResources(
  { api }: DockerCommandContext,
  stack: string,
): Promise<Readonly<Record<"secret" | "config" | "network", readonly StackObject[]>>> {
  const options = { filters: buildStackFilter(stack) };
  return {
    secret: await api.list("/secrets", options),
    config: await api.list("/configs", options),
    network: await api.list("/networks", options),
  };
}

function getName(row: StackObject): string {
  return "Spec" in row ? row.Spec.Name : row.Name;
}
