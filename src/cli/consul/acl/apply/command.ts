import type { Client } from "../../../../api/client/index.ts";
import { BadRequestError, getErrorMessage } from "../../../../lib/util/errors.ts";
import type { Command, Terminal } from "../../../command.ts";
import { failCommand, runWithClient } from "../../../command-helpers.ts";
import { escapeToSingleLine } from "../../../escape.ts";
import type { FlagSet } from "../../../flags.ts";
import { printDifference } from "../../../keys/difference.ts";
import { confirmPlan, EXIT_DIFFERENT, isReadOnlyRun } from "../../../plan.ts";
import { explainAccess } from "../can.ts";
import { LITERAL_NAMES_FLAG } from "../policy.ts";
import { ACL_API_FLAGS } from "../resources.ts";
import { countLinkedTokens, waitForReplication } from "./datacenters.ts";
import { type AclDefinition, formatDefinition, getLabel } from "./definitions.ts";
import { type AclPlan, planAclChanges } from "./plan.ts";
import { readAclFiles } from "./read-files.ts";
import { readStoredObjects } from "./read-stored.ts";
import { checkChanges, commitChanges, isPlanOutdated } from "./send-plan.ts";
import { validateAclFiles } from "./validate.ts";

const QUESTION = { command: "apply", question: "Apply these changes?", done: "Applied" };
const LOCK_OUT_MESSAGE =
  "Cannot apply these changes, because you would lose acl:write or the login that gives it. If you mean to, apply with another token";
const MAX_LISTED_LABELS = 10;

export const aclApplyCommand: Command = {
  usage: "acl apply [options] DIRECTORY",
  writes: true,
  help: `Makes the policies, roles and binding rules match the files below a directory. NAME.hcl has the rules of one policy, and a YAML or JSON file has the sections policies, roles and binding-rules. Validates all files, shows the difference, and asks first. All changes take effect at once, and none may take acl:write from its own token:

    $ kvorum acl apply acl/
    $ kvorum acl apply -check -prune acl/`,
  api: ACL_API_FLAGS,
  flags: [
    { name: "check", kind: "bool", help: "Like -dry-run, but exits with 2 if anything differs." },
    {
      name: "dry-run",
      kind: "bool",
      help: "Prints the difference and changes nothing. Fails if an apply would be refused.",
    },
    {
      name: "force",
      kind: "bool",
      help: "Lets -prune delete policies and roles that tokens have.",
    },
    LITERAL_NAMES_FLAG,
    {
      name: "prune",
      kind: "bool",
      help: "Also deletes the policies, roles and binding rules that no file defines.",
    },
    { name: "yes", kind: "bool", help: "Applies without asking." },
  ],
  run: runWithClient("Error", (client, flags, terminal) =>
    applyDirectory(client, flags, terminal).catch((error: unknown) => {
      if (!isPlanOutdated(error)) throw error;
      terminal.error("Nothing was applied, because the ACLs changed after they were read");
      return EXIT_DIFFERENT;
    }),
  ),
};

async function applyDirectory(client: Client, flags: FlagSet, terminal: Terminal): Promise<number> {
  const [directory = ""] = flags.rest;
  const declared = await readAclFiles(directory, (path) => {
    const problem = `${escapeToSingleLine(path)} is not HCL, YAML or JSON`;
    if (flags.bool("prune"))
      throw new BadRequestError(
        `${problem}, so -prune could delete what it defines. Rename it, or move it away`,
      );
    terminal.error(`Warning: ${problem}, and is ignored`);
  });
  await waitForReplication(client);
  const stored = await readStoredObjects(client);
  const plan = planAclChanges(declared, stored, flags.bool("prune"));
  const verdict = await checkChanges(client, plan.changes);
  validateAclFiles(declared, { plan, stored, verdict }, flags.bool("literal-names"));
  showPlan(plan, terminal);
  const count = plan.changes.length;
  if (count === 0) return 0;

  const refusals = [
    ...(verdict.locksOut ? [LOCK_OUT_MESSAGE] : []),
    ...(flags.bool("force") ? [] : await describeUsedObjects(client, plan)),
  ];
  for (const refusal of refusals) terminal.error(escapeToSingleLine(refusal));
  if (flags.bool("check")) return EXIT_DIFFERENT;
  if (isReadOnlyRun(flags)) return refusals.length > 0 ? 1 : 0;
  const access = await explainAccess(client, { Access: "write", Resource: "acl" });
  if (access["Allow"] !== true)
    return failCommand(terminal, "Nothing was applied: the token lacks acl:write");
  if (refusals.length > 0) return failCommand(terminal, "Nothing was applied");

  if (!(await confirmPlan(QUESTION, { flags, terminal }))) return 1;
  await commitChanges(client, plan.changes);
  terminal.print(`Success! Applied ${count} ${count === 1 ? "change" : "changes"}`);
  return 0;
}

function showPlan({ changes, kept }: AclPlan, terminal: Terminal): void {
  const toEntry = (definition: AclDefinition) => ({
    value: Buffer.from(`${formatDefinition(definition)}\n`),
  });
  const shown = changes.map(({ action, definition, stored }) => ({
    action,
    key: getLabel(definition),
    entry: toEntry(definition),
    current: stored && toEntry(stored.definition),
  }));
  const options = { showsAll: true, hidesValues: false, showsPaths: false, isOneLine: false };
  printDifference(shown, { ...options, showsLines: true, conflictReason: "" }, terminal);
  if (kept.length > 0)
    terminal.error(
      escapeToSingleLine(
        `Warning: no file defines ${formatLabels(kept)}. To delete such objects, add -prune`,
      ),
    );
}

function formatLabels(objects: readonly { readonly definition: AclDefinition }[]): string {
  const labels = objects.slice(0, MAX_LISTED_LABELS).map(({ definition }) => getLabel(definition));
  const omitted = objects.length - labels.length;
  return labels.join(", ") + (omitted > 0 ? ` and ${omitted} more` : "");
}

/**
 * Describes each deletion that would change a token. Creating the object again would not undo that,
 * because a token refers to it by its ID.
 */
async function describeUsedObjects(
  client: Client,
  { changes }: AclPlan,
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const { action, definition, stored } of changes) {
    if (action !== "delete" || definition.kind === "binding-rule") continue;
    const reason = await countLinkedTokens(client, { kind: definition.kind, id: stored.id }).then(
      (count) => count > 0 && `${count === 1 ? "1 token has" : `${count} tokens have`} it`,
      (error: unknown) => `tokens may have it (${getErrorMessage(error)})`,
    );
    if (reason === false) continue;
    lines.push(
      `Cannot delete ${getLabel(definition)}, because ${reason}. To delete it anyway, add -force`,
    );
  }
  return lines;
}
