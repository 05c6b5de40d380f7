import type { Client } from "../../api/client/index.ts";
import { groupBy } from "../../lib/util/collections/maps.ts";
import { compareStrings } from "../../lib/util/sort-steps.ts";
import { describeProblem } from "../../model/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { printResult, withApiClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import { explainEmptyList } from "../hidden-by-acls.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { formatColumns } from "../table.ts";
import { explainInstance, readOverview, type ServiceHealth } from "./explain.ts";

const COLUMNS = ["Service", "ID", "Node", "Address", "Status"] as const;
const MAX_REASON_LENGTH = 100;

type InstanceRow = Readonly<Record<(typeof COLUMNS)[number], string>> & {
  readonly Reasons: readonly string[];
};

type NodeDetails = ServiceHealth["Node"] & {
  readonly Services: readonly ServiceHealth["Service"][] | null;
  readonly Checks: readonly (ServiceHealth["Checks"][number] & { readonly ServiceID: string })[];
};

export const servicesListCommand: Command = {
  usage: "services ls [options] [NAME]",
  writes: false,
  help: "Lists the instances of one service or of all services, with their addresses and health.\n\n    $ kvorum services ls\n    $ kvorum services ls web\n    $ kvorum services ls -node=app-1",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    JSON_FORMAT_FLAG,
    { name: "node", kind: "string", value: "name", help: "Lists only the instances on this node." },
  ],
  async run(flags, terminal) {
    const [service = ""] = flags.rest;
    const wantedNode = flags.string("node").toLowerCase();
    const isOnNode = ({ Node }: { readonly Node: string }): boolean =>
      wantedNode === "" || Node.toLowerCase() === wantedNode;
    const errorPrefix = "Error listing services";
    return withApiClient({ flags, terminal, errorPrefix }, async (client) => {
      const instances = await readInstances(client, service);
      const overview = await readOverview(client, client.readQuery);
      const nodes = new Map(overview?.Nodes.map((node) => [node.Name, node]));
      const rows = instances
        .filter(({ Node }) => isOnNode(Node))
        .map((each): InstanceRow => {
          const { id, node, address, status, reasons } = explainInstance(
            each,
            nodes.get(each.Node.Node),
          );
          return {
            Service: each.Service.Service,
            ID: id,
            Node: node,
            Address: address,
            Status: status,
            Reasons: reasons,
          };
        })
        .sort((a, b) => compareStrings(a.Service, b.Service));
      if (rows.length === 0) {
        terminal.error("No matching instances are registered.");
        await explainEmptyList(client, terminal);
      }
      for (const problem of overview?.Problems ?? []) {
        const isSelected =
          service === "" || problem.Service.toLowerCase() === service.toLowerCase();
        if (problem.Code === "service-lost" && isSelected && isOnNode(problem))
          terminal.error(escapeToSingleLine(describeProblem(problem).headline));
      }
      return printResult({ flags, terminal }, rows, rows.length === 0 ? [] : formatTable(rows));
    });
  },
};

/** Returns the instances of a service, or of all services if the name is empty. */
async function readInstances(client: Client, service: string): Promise<readonly ServiceHealth[]> {
  const read = async <Row>(path: string): Promise<readonly Row[]> =>
    (await client.json("GET", path, { query: client.readQuery })) as readonly Row[];
  if (service !== "") return read(`/v1/health/service/${encodeURIComponent(service)}`);
  return (await read<NodeDetails>("/v1/internal/ui/nodes")).flatMap((Node) => {
    const checks = groupBy(Node.Checks, ({ ServiceID }) => ServiceID.toLowerCase());
    return (Node.Services ?? []).map((Service) => ({
      Node,
      Service,
      Checks: ["", Service.ID.toLowerCase()].flatMap((id) => checks.get(id) ?? []),
    }));
  });
}

function formatTable(rows: readonly InstanceRow[]): readonly string[] {
  const cells = rows.map((row) => {
    const reason = row.Reasons.join("; ").replace(/\s+/g, " ");
    const shortened =
      reason.length > MAX_REASON_LENGTH ? `${reason.slice(0, MAX_REASON_LENGTH)}…` : reason;
    return [...COLUMNS.map((column) => row[column]), shortened].map(escapeToSingleLine);
  });
  return formatColumns([[...COLUMNS, "Reason"], ...cells]).split("\n");
}
