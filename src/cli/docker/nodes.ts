import { BadRequestError } from "../../lib/util/errors.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import type { DockerCall, DockerCommand } from "./command.ts";
import { filtersIn, LIST_FLAGS, printList } from "./format.ts";
import { listIn, numberIn, objectIn, textIn } from "./json.ts";
import { prettyNode } from "./pretty/node.ts";
import { capital, compareNaturally } from "./shown.ts";
import { pairsOf } from "./spec/values.ts";
import { printTasks, TASK_LIST_FLAGS } from "./task-list.ts";
import { inspectCommand, KINDS, named, removeCommand, thing } from "./things.ts";

/** The id of the node that is asked, for `self`. */
async function selfOf({ api }: Pick<DockerCall, "api">): Promise<string> {
  return textIn(await api.object("/info"), "Swarm.NodeID");
}

async function resolved(called: string, call: DockerCall): Promise<string> {
  return called === "self" ? selfOf(call) : called;
}

export const nodeList: DockerCommand = {
  usage: "node ls [OPTIONS]",
  help: "List nodes in the swarm",
  flags: LIST_FLAGS,
  least: 0,
  most: 0,
  async run(call) {
    const nodes = await call.api.list("/nodes", { filters: filtersIn(call.flags), query: { capabilities: 1 } });
    const self = await selfOf(call);
    const isTable = call.flags.string("format", "table").startsWith("table") && !call.flags.bool("quiet");
    // Process tasks are disabled by default, which alone is no reason to differ from Docker's table.
    const isDegraded = nodes.some((node) => listIn(node, "MissingCapabilities").some((missing) => textIn(missing, "Name") !== "processes"));
    const format = call.flags.string("format");
    const showsUnavailable = format === "" || format === "table" ? isDegraded : format.includes(".Unavailable");
    const rows = nodes.map((node) => {
      const id = textIn(node, "ID");
      return {
        ID: isTable && id === self ? `${id} *` : id,
        Self: String(id === self),
        Hostname: textIn(node, "Description.Hostname"),
        Status: capital(textIn(node, "Status.State")),
        Availability: capital(textIn(node, "Spec.Availability")),
        ManagerStatus: managerStatus(node),
        EngineVersion: textIn(node, "Description.Engine.EngineVersion"),
        TLSStatus: textIn(node, "Description.TLSInfo.TrustRoot") === "" ? "Unknown" : "Ready",
        ...(showsUnavailable && { Unavailable: formatMissingCapabilities(node) }),
      };
    });
    printList(
      call,
      rows.sort((a, b) => compareNaturally(a.Hostname, b.Hostname)),
      {
        columns: {
          ID: isTable && self !== "" ? "ID" : "ID",
          Hostname: "HOSTNAME",
          Status: "STATUS",
          Availability: "AVAILABILITY",
          ManagerStatus: "MANAGER STATUS",
          EngineVersion: "ENGINE VERSION",
          ...(showsUnavailable && { Unavailable: "UNAVAILABLE" }),
        },
        hidden: { Self: "SELF", TLSStatus: "TLS STATUS" },
      },
    );
    return 0;
  },
};

/** Lists the capabilities that a node lacks, with the cause of an unusable engine. */
function formatMissingCapabilities(node: JsonObject): string {
  const names = listIn(node, "MissingCapabilities").map((missing) => {
    const name = textIn(missing, "Name");
    return name === "containers" ? `${name} (${textIn(missing, "Reason")})` : name;
  });
  return names.join(", ");
}

function managerStatus(node: JsonObject): string {
  return objectIn(node, "ManagerStatus")["Leader"] === true ? "Leader" : capital(textIn(node, "ManagerStatus.Reachability"));
}

export const nodePs: DockerCommand = {
  usage: "node ps [OPTIONS] [NODE...]",
  help: "List tasks running on one or more nodes, defaults to current node",
  flags: TASK_LIST_FLAGS,
  least: 0,
  async run(call) {
    const nodes = await Promise.all(
      (call.args.length === 0 ? ["self"] : call.args).map(async (called) => thing(call, KINDS.node, await resolved(called, call))),
    );
    await printTasks(call, await call.api.list("/tasks", { filters: { ...filtersIn(call.flags), node: nodes.map((node) => textIn(node, "ID")) } }));
    return 0;
  },
};

export const nodeInspect = inspectCommand({ kind: KINDS.node, pretty: prettyNode, resolve: resolved });
export const nodeRemove = removeCommand(KINDS.node, [{ name: "force", short: "f", kind: "bool", help: "Force remove a node from the swarm" }]);

export const nodeUpdate: DockerCommand = {
  usage: "node update [OPTIONS] NODE",
  help: "Update a node",
  flags: [
    { name: "availability", kind: "string", help: 'Availability of the node ("active"|"pause"|"drain")' },
    { name: "label-add", kind: "strings", help: "Add or update a node label (key=value)" },
    { name: "label-rm", kind: "strings", help: "Remove a node label if exists" },
    { name: "role", kind: "string", help: 'Role of the node ("worker"|"manager")' },
  ],
  least: 1,
  most: 1,
  async run(call) {
    const { flags, terminal } = call;
    const [called = ""] = call.args;
    await changeNode(call, called, (spec) => {
      const labels: Record<string, string> = { ...(objectIn(spec, "Labels") as Readonly<Record<string, string>>), ...pairsOf(flags.strings("label-add")) };
      for (const name of flags.strings("label-rm")) {
        if (labels[name] === undefined) throw new BadRequestError(`key ${name} doesn't exist in node's labels`);
        delete labels[name];
      }
      return {
        ...spec,
        Labels: labels,
        ...(flags.has("role") ? { Role: flags.string("role") } : {}),
        ...(flags.has("availability") ? { Availability: flags.string("availability") } : {}),
      };
    });
    terminal.print(called);
    return 0;
  },
};

export const nodePromote = roleCommand(
  "manager",
  "promote",
  "Promote one or more nodes to manager in the swarm",
  (node) => `Node ${node} promoted to a manager in the swarm.`,
);
export const nodeDemote = roleCommand(
  "worker",
  "demote",
  "Demote one or more nodes from manager in the swarm",
  (node) => `Manager ${node} demoted in the swarm.`,
);

function roleCommand(role: "worker" | "manager", verb: string, help: string, done: (node: string) => string): DockerCommand {
  return {
    usage: `node ${verb} NODE [NODE...]`,
    help,
    flags: [],
    least: 1,
    async run(call) {
      for (const called of call.args) {
        const node = await thing(call, KINDS.node, called);
        if (textIn(node, "Spec.Role") === role) {
          call.terminal.print(`Node ${textIn(node, "ID")} is already a ${role}.`);
          continue;
        }
        await changeNode(call, called, (spec) => ({ ...spec, Role: role }));
        call.terminal.print(done(called));
      }
      return 0;
    },
  };
}

async function changeNode(call: DockerCall, called: string, change: (spec: JsonObject) => JsonObject): Promise<void> {
  const node = await thing(call, KINDS.node, called);
  const question = { query: { version: numberIn(node, "Version.Index") }, body: change(objectIn(node, "Spec")) };
  await named(KINDS.node, called, () => call.api.ask("POST", `/nodes/${textIn(node, "ID")}/update`, question));
}
