// The forms of `maint` that go through the catalog, and therefore work on any agent.
import type { Client } from "../../api/client/index.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { asJsonObjects } from "../../lib/util/json.ts";
import { isMaintenanceCheck, MAINTENANCE_REQUEST_OUTPUT } from "../../model/index.ts";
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
  const node = encodeURIComponent(flags.string("node"));
  const path = node === "" ? "/v1/health/state/critical" : `/v1/health/node/${node}`;
  const checks = asJsonObjects(await client.json("GET", path));
  // A misspelled name must not look like a node without maintenance.
  if (node !== "" && checks.length === 0 && !(await client.json("GET", `/v1/catalog/node/${node}`)))
    return failCommand(
      terminal,
      `The catalog has no node ${quoteGoString(flags.string("node"))} that this token may read`,
    );
  const found = checks.filter(({ CheckID }) => isMaintenanceCheck(String(CheckID)));
  if (found.length === 0) await explainEmptyList(client, terminal);
  const rows = found.map(({ Node, ServiceID, Notes, Output }) => {
    const note = Output === MAINTENANCE_REQUEST_OUTPUT ? " (its agent has not confirmed it)" : "";
    return [`${Node}`, `${ServiceID || "(whole node)"}`, `${Notes}${note}`].map(escapeToSingleLine);
  });
  const lines =
    rows.length === 0 ? [] : [formatColumns([["Node", "Service ID", "Reason"], ...rows])];
  return printResult({ flags, terminal }, found, lines);
}
