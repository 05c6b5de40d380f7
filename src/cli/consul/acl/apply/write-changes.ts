// Writes the changes of a plan to the cluster.
import pMap from "p-map";
import { type Client, StatusError } from "../../../../api/client/index.ts";
import { writeJson } from "../../../../lib/util/json.ts";
import type { Terminal } from "../../../command.ts";
import { reportCommandError } from "../../../command-helpers.ts";
import { escapeToSingleLine } from "../../../escape.ts";
import { EXIT_DIFFERENT } from "../../../plan.ts";
import { getLabel, toRequestBody } from "./definitions.ts";
import type { AclChange } from "./plan.ts";

const CONCURRENT_WRITES = 16;

/** Writes the changes until one fails, prints the outcome, and returns the exit status. */
export async function writeChanges(
  client: Client,
  changes: readonly AclChange[],
  terminal: Terminal,
): Promise<number> {
  const failures: { readonly change: AclChange; readonly error: unknown }[] = [];
  let count = 0;
  const tryChange = async (change: AclChange): Promise<void> => {
    if (failures.length > 0) return;
    try {
      await writeChange(client, change);
      count += 1;
    } catch (error) {
      failures.push({ change, error });
    }
  };
  for (const group of groupIndependentChanges(changes))
    await pMap(group, tryChange, { concurrency: CONCURRENT_WRITES });

  const [failure] = failures;
  if (failure === undefined) {
    terminal.print(`Success! Applied ${count} ${count === 1 ? "change" : "changes"}`);
    return 0;
  }
  const { change, error } = failure;
  const label = escapeToSingleLine(getLabel(change.definition));
  const progress = `The apply stopped after ${count} of ${changes.length} changes. Run it again to finish`;
  reportCommandError(error, `Error! ${progress}. Failed to ${change.action} ${label}`, terminal);
  return error instanceof StatusError && error.status === 409 ? EXIT_DIFFERENT : 1;
}

/**
 * Groups consecutive creations of one kind. They refer only to objects of other kinds, and change
 * no existing token, so their order does not matter. Every other change keeps its place.
 */
function groupIndependentChanges(changes: readonly AclChange[]): readonly AclChange[][] {
  const groups: AclChange[][] = [];
  for (const change of changes) {
    const group = groups.at(-1);
    const first = group?.[0];
    const areCreations = first?.action === "create" && change.action === "create";
    if (areCreations && first.definition.kind === change.definition.kind) group?.push(change);
    else groups.push([change]);
  }
  return groups;
}

/** Writes one object, unless another client has changed it since it was read. */
async function writeChange(
  client: Client,
  { action, definition, stored }: AclChange,
): Promise<void> {
  const path = `/v1/acl/${definition.kind}${stored ? `/${encodeURIComponent(stored.id)}` : ""}`;
  const query = stored ? { cas: stored.modifyIndex } : {};
  if (action === "delete") await client.ask("DELETE", path, { query });
  else await client.ask("PUT", path, { query, body: writeJson(toRequestBody(definition)) });
}
