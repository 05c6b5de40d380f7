// The forms of `maint` that go through the catalog, and therefore work on any agent.
import type { Client } from "../../api/client/index.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { asJsonObjects } from "../../lib/util/json.ts";
import { isMaintenanceCheck } from "../../model/index.ts";
import { type CommandContext, failAs, failCommand, printResult } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import { explainEmptyList } from "../hidden-by-acls.ts";
import { formatColumns } from "../table.ts";

/** Starts or ends the maintenance of `-node`, or of its instance `-service`. */
export async function setNodeMaintenance(
  client: Client,
  { flags, terminal }: CommandContext,
): Promise<number> {
  const [node, serviceId] = [flags.string("node"), flags.string("service")];
  const enable = flags.bool("enable");
  const query = {
    enable: String(enable),
    "service-id": serviceId || undefined,
    reason: flags.string("reason") || undefined,
  };
  const hasChanged = await client
    .json("PUT", `/v1/catalog/maintenance/${encodeURIComponent(node)}`, { query })
    .catch(failAs(`Error ${enable ? "enabling" : "disabling"} maintenance`));
  const [kind, target] =
    serviceId === ""
      ? ["Node", quoteGoString(node)]
      : ["Service", `${quoteGoString(serviceId)} on ${quoteGoString(node)}`];
  const state = `${hasChanged ? "is now" : "was already"} ${enable ? "enabled" : "disabled"}`;
  const note = enable && !hasChanged ? ", and keeps its reason" : "";
  terminal.print(`${kind} maintenance ${state} for ${target}${note}`);
  return 0;
}

/** Lists what is in maintenance on `-node`, or without it, in the whole datacenter. */
export async function listCatalogMaintenance(
  client: Client,
  { flags, terminal }: CommandContext,
): Promise<number> {
  const node = flags.string("node");
  const filter = `CheckID matches "^_(node|service)_maintenance"`;
  const query = { remembered: true, filter };
  const checks = asJsonObjects(await client.json("GET", "/v1/health/state/critical", { query }));
  const found = checks.filter(
    ({ CheckID, Node }) =>
      isMaintenanceCheck(String(CheckID)) &&
      (node === "" || String(Node).toLowerCase() === node.toLowerCase()),
  );
  // A misspelled name must not look like a node without maintenance.
  const nodePath = `/v1/catalog/node/${encodeURIComponent(node)}`;
  if (node !== "" && found.length === 0 && !(await client.json("GET", nodePath)))
    return failCommand(
      terminal,
      `The catalog has no node ${quoteGoString(node)} that this token may read`,
    );
  if (found.length === 0) await explainEmptyList(client, terminal);
  const rows = found.map(({ Node, ServiceID, Notes, Output }) => {
    const note = Output ? ` (${Output})` : "";
    return [`${Node}`, `${ServiceID || "(whole node)"}`, `${Notes}${note}`].map(escapeToSingleLine);
  });
  const lines =
    rows.length === 0 ? [] : [formatColumns([["Node", "Service ID", "Reason"], ...rows])];
  return printResult({ flags, terminal }, found, lines);
}
