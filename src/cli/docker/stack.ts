import type { JsonObject } from "../../lib/util/json.ts";
import type { DockerCall, DockerCommand } from "./command.ts";
import { EngineRefusal } from "./engine-api.ts";
import { filtersIn, LIST_FLAGS, printList } from "./format.ts";
import { objectIn, textIn } from "./json.ts";
import { printServices } from "./service-list.ts";
import { compareNaturally } from "./shown.ts";
import { printTasks, TASK_LIST_FLAGS } from "./task-list.ts";

/** What belongs to a stack carries its name here. */
const NAMESPACE = "com.docker.stack.namespace";

const filterOf = (stack: string): { readonly label: readonly string[] } => ({ label: [`${NAMESPACE}=${stack}`] });

function servicesOf({ api }: DockerCall, stack: string): Promise<readonly JsonObject[]> {
  return api.list("/services", { query: { status: "true" }, filters: filterOf(stack) });
}

export const stackList: DockerCommand = {
  usage: "stack ls [OPTIONS]",
  help: "List stacks",
  flags: LIST_FLAGS.filter(({ name }) => name === "format"),
  least: 0,
  most: 0,
  async run(call) {
    const counts = new Map<string, number>();
    for (const service of await call.api.list("/services", { filters: { label: [NAMESPACE] } })) {
      const name = String(objectIn(service, "Spec.Labels")[NAMESPACE] ?? "");
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    const rows = [...counts].sort(([a], [b]) => compareNaturally(a, b)).map(([Name, count]) => ({ Name, Services: String(count), Orchestrator: "Swarm" }));
    printList(call, rows, { columns: { Name: "NAME", Services: "SERVICES", Orchestrator: "ORCHESTRATOR" } });
    return 0;
  },
};

export const stackServices: DockerCommand = {
  usage: "stack services [OPTIONS] STACK",
  help: "List the services in the stack",
  flags: LIST_FLAGS,
  least: 1,
  most: 1,
  async run(call) {
    const [stack = ""] = call.args;
    const given = filtersIn(call.flags);
    const filters = { ...given, label: [...(given["label"] ?? []), ...filterOf(stack).label] };
    const services = await call.api.list("/services", { query: { status: "true" }, filters });
    if (services.length === 0) call.terminal.error(`Nothing found in stack: ${stack}`);
    else printServices(call, services);
    return 0;
  },
};

export const stackPs: DockerCommand = {
  usage: "stack ps [OPTIONS] STACK",
  help: "List the tasks in the stack",
  flags: TASK_LIST_FLAGS,
  least: 1,
  most: 1,
  async run(call) {
    const [stack = ""] = call.args;
    const services = await servicesOf(call, stack);
    if (services.length === 0) {
      call.terminal.error(`nothing found in stack: ${stack}`);
      return 1;
    }
    const filters = { ...filtersIn(call.flags), service: services.map((service) => textIn(service, "ID")) };
    await printTasks(call, await call.api.list("/tasks", { filters }));
    return 0;
  },
};

export const stackRemove: DockerCommand = {
  usage: "stack rm [OPTIONS] STACK [STACK...]",
  help: "Remove one or more stacks",
  flags: [],
  least: 1,
  async run(call) {
    const failed: string[] = [];
    for (const stack of call.args) {
      const all = { service: await servicesOf(call, stack), ...(await besides(call, stack)) };
      if (Object.values(all).every((rows) => rows.length === 0)) {
        call.terminal.error(`Nothing found in stack: ${stack}`);
        continue;
      }
      // Services first: what they use cannot go before them.
      for (const [kind, rows] of Object.entries(all)) {
        for (const row of [...rows].sort((a, b) => compareNaturally(nameOf(a), nameOf(b)))) {
          call.terminal.print(`Removing ${kind} ${nameOf(row)}`);
          const id = textIn(row, "ID") || textIn(row, "Id");
          try {
            await call.api.ask("DELETE", `/${kind}s/${id}`);
          } catch (error) {
            if (!(error instanceof EngineRefusal)) throw error;
            call.terminal.error(`Failed to remove ${kind} ${id}: ${error.shown}`);
            if (!failed.includes(stack)) failed.push(stack);
          }
        }
      }
    }
    for (const stack of failed) call.terminal.error(`Failed to remove some resources from stack: ${stack}`);
    return failed.length === 0 ? 0 : 1;
  },
};

async function besides({ api }: DockerCall, stack: string): Promise<Readonly<Record<"secret" | "config" | "network", readonly JsonObject[]>>> {
  const question = { filters: filterOf(stack) };
  return { secret: await api.list("/secrets", question), config: await api.list("/configs", question), network: await api.list("/networks", question) };
}

function nameOf(row: JsonObject): string {
  return textIn(row, "Spec.Name") || textIn(row, "Name");
}
