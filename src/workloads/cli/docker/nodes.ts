import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import { capitalize, compareNaturally } from "../../../cli/docker/display.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { EngineNode, NodeSpec } from "../../../model/workload/index.ts";
import { warnOfRemainingVolumes } from "../volumes/drain-warning.ts";
import { drainWithVolumes } from "../volumes/move.ts";
import { LIST_FLAGS, parseFilterFlags, printList } from "./format.ts";
import {
  createInspectCommand,
  createRemoveCommand,
  getSwarmObject,
  SWARM_OBJECT_KINDS,
  withNotFoundError,
} from "./objects.ts";
import { formatNodePretty } from "./pretty/node.ts";
import { parseKeyValuePairs } from "./spec/values.ts";
import { printTasks, TASK_LIST_FLAGS } from "./task-list.ts";

/** Returns the ID of the connected node, which the argument `self` refers to. */
async function getLocalNodeId({ api }: Pick<DockerCommandContext, "api">): Promise<string> {
  return (await api.get("/info")).Swarm.NodeID;
}

async function resolveNodeName(nameOrId: string, call: DockerCommandContext): Promise<string> {
  return nameOrId === "self" ? getLocalNodeId(call) : nameOrId;
}

export const nodeListCommand: DockerCommand = {
  usage: "node ls [OPTIONS]",
  writes: false,
  help: "List nodes in the swarm",
  flags: LIST_FLAGS,
  async execute(call) {
    const nodes = await call.api.list("/nodes", {
      filters: parseFilterFlags(call.flags),
      query: { capabilities: 1 },
    });
    const self = await getLocalNodeId(call);
    const isTable =
      call.flags.string("format", "table").startsWith("table") && !call.flags.bool("quiet");
    // The output gets an extra column if any node lacks a capability. A missing `processes`
    // capability does not count, because process tasks are disabled by default.
    const isDegraded = nodes.some((node) => formatMissingCapabilities(node) !== "");
    const format = call.flags.string("format");
    const showsUnavailable = ["", "table", "json"].includes(format)
      ? isDegraded
      : format.includes(".Unavailable");
    const rows = nodes.map((node) => {
      const id = node.ID;
      return {
        ID: isTable && id === self ? `${id} *` : id,
        Self: String(id === self),
        Hostname: node.Description?.Hostname ?? "",
        Status: capitalize(node.Status.State ?? ""),
        Availability: capitalize(node.Spec.Availability),
        ManagerStatus: formatManagerStatus(node),
        EngineVersion: node.Description?.Engine?.EngineVersion ?? "",
        TLSStatus: node.Description?.TLSInfo?.TrustRoot ? "Ready" : "Unknown",
        ...(showsUnavailable && { Unavailable: formatMissingCapabilities(node) }),
      };
    });
    printList(
      call,
      rows.sort((a, b) => compareNaturally(a.Hostname, b.Hostname)),
      {
        columns: {
          ID: "ID",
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

/** Formats the capabilities that a node lacks. If it cannot run containers, includes the reason. */
function formatMissingCapabilities({ MissingCapabilities = [] }: EngineNode): string {
  return MissingCapabilities.filter(({ Name }) => Name !== "processes")
    .map(({ Name, Reason }) => (Name === "containers" ? `${Name} (${Reason})` : Name))
    .join(", ");
}

function formatManagerStatus({ ManagerStatus: status }: EngineNode): string {
  return status?.Leader === true ? "Leader" : capitalize(status?.Reachability ?? "");
}

export const nodePsCommand: DockerCommand = {
  usage: "node ps [OPTIONS] [NODE...]",
  writes: false,
  help: "List tasks running on one or more nodes, defaults to current node",
  flags: TASK_LIST_FLAGS,
  async execute(call) {
    const nodes = await Promise.all(
      (call.args.length === 0 ? ["self"] : call.args).map(async (nameOrId) =>
        getSwarmObject(call, SWARM_OBJECT_KINDS.node, await resolveNodeName(nameOrId, call)),
      ),
    );
    await printTasks(
      call,
      await call.api.list("/tasks", {
        filters: {
          ...parseFilterFlags(call.flags),
          node: nodes.map((node) => node.ID),
        },
      }),
    );
    return 0;
  },
};

export const nodeInspectCommand = createInspectCommand({
  kind: SWARM_OBJECT_KINDS.node,
  pretty: formatNodePretty,
  resolve: resolveNodeName,
});
export const nodeRemoveCommand = createRemoveCommand(SWARM_OBJECT_KINDS.node, [
  { name: "force", short: "f", kind: "bool", help: "Force remove a node from the swarm" },
]);

export const nodeUpdateCommand: DockerCommand = {
  usage: "node update [OPTIONS] NODE",
  writes: true,
  help: "Update a node",
  flags: [
    {
      name: "availability",
      kind: "string",
      help: 'Availability of the node ("active"|"pause"|"drain")',
    },
    {
      name: "move-volumes",
      kind: "bool",
      help: "With --availability drain, first move the node's volumes to other nodes. If a move fails, the node is not drained",
    },
    { name: "label-add", kind: "strings", help: "Add or update a node label (key=value)" },
    { name: "label-rm", kind: "strings", help: "Remove a node label if exists" },
    { name: "role", kind: "string", help: 'Role of the node ("worker"|"manager")' },
  ],
  async execute(call) {
    const { flags, terminal } = call;
    const [nameOrId = ""] = call.args;
    const movesVolumes = flags.bool("move-volumes");
    if (movesVolumes && flags.string("availability") !== "drain")
      throw new BadRequestError("--move-volumes needs --availability drain");
    const nodeId = await changeNode(call, nameOrId, (spec) => {
      const labels: Record<string, string> = {
        ...spec.Labels,
        ...parseKeyValuePairs(flags.strings("label-add")),
      };
      for (const name of flags.strings("label-rm")) {
        if (labels[name] === undefined)
          throw new BadRequestError(`key ${name} doesn't exist in node's labels`);
        delete labels[name];
      }
      return {
        ...spec,
        Labels: labels,
        ...(flags.has("role") ? { Role: flags.string("role") } : {}),
        ...(flags.has("availability") && !movesVolumes
          ? { Availability: flags.string("availability") }
          : {}),
      };
    });
    if (movesVolumes && !(await drainWithVolumes(call, nameOrId))) return 1;
    if (!movesVolumes && flags.string("availability") === "drain")
      await warnOfRemainingVolumes(call, nodeId);
    terminal.print(nameOrId);
    return 0;
  },
};

export const nodePromoteCommand = roleCommand(
  "manager",
  "promote",
  "Promote one or more nodes to manager in the swarm",
  (node) => `Node ${node} promoted to a manager in the swarm.`,
);
export const nodeDemoteCommand = roleCommand(
  "worker",
  "demote",
  "Demote one or more nodes from manager in the swarm",
  (node) => `Manager ${node} demoted in the swarm.`,
);

function roleCommand(
  role: "worker" | "manager",
  verb: string,
  help: string,
  done: (node: string) => string,
): DockerCommand {
  return {
    usage: `node ${verb} NODE [NODE...]`,
    writes: true,
    help,
    flags: [],
    async execute(call) {
      for (const nameOrId of call.args) {
        const node = await getSwarmObject(call, SWARM_OBJECT_KINDS.node, nameOrId);
        if (node.Spec.Role === role) {
          call.terminal.print(`Node ${node.ID} is already a ${role}.`);
          continue;
        }
        await changeNode(call, nameOrId, (spec) => ({ ...spec, Role: role }));
        call.terminal.print(done(nameOrId));
      }
      return 0;
    },
  };
}

/** Updates the spec of a node, and returns its ID. */
async function changeNode(
  call: DockerCommandContext,
  nameOrId: string,
  change: (spec: NodeSpec) => object,
): Promise<string> {
  const node = await getSwarmObject(call, SWARM_OBJECT_KINDS.node, nameOrId);
  const request = {
    query: { version: node.Version.Index },
    body: change(node.Spec),
  };
  await withNotFoundError(SWARM_OBJECT_KINDS.node, nameOrId, () =>
    call.api.request("POST", `/nodes/${node.ID}/update`, request),
  );
  return node.ID;
}
