import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import { runAllSteps } from "../../../lib/util/steps.ts";
import { findRuleMistakes, formatRuleMistakes } from "../../../model/acl/index.ts";
import type { Terminal } from "../../command.ts";
import { escapeToSingleLine } from "../../escape.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";
import { readTextArgument } from "../../input.ts";
import { formatAclMetadataLines, toDisplayText } from "./format.ts";
import {
  type AclResourceKind,
  createAclCreateCommand,
  createAclDeleteCommand,
  createAclListCommand,
  createAclReadCommand,
  createAclUpdateCommand,
  createNameFlag,
  validateSelector,
} from "./resources.ts";

const POLICY: AclResourceKind = {
  subcommand: "policy",
  name: "policy",
  itemPath: "/v1/acl/policy",
  listPath: "/v1/acl/policies",
  key: "ID",
  listedBy: "Name",
  layout: {
    width: 14,
    lines: (row, { meta, listed }) => [
      ["ID", toDisplayText(row["ID"])],
      ...(listed ? [] : [["Name", toDisplayText(row["Name"])] as const]),
      ["Description", toDisplayText(row["Description"])],
      ["Datacenters", Array.isArray(row["Datacenters"]) ? row["Datacenters"].join(", ") : ""],
      ...formatAclMetadataLines(row, meta),
      ...(listed ? [] : [["Rules", toDisplayText(row["Rules"])] as const]),
    ],
  },
};

export const LITERAL_NAMES_FLAG: FlagSpec = {
  name: "literal-names",
  kind: "bool",
  help: "Accepts rules for names that really contain *, or that begin or end with a slash.",
};

const POLICY_FLAGS: readonly FlagSpec[] = [
  { name: "description", kind: "string", mayBeEmpty: true, help: "Description of the policy." },
  LITERAL_NAMES_FLAG,
  {
    name: "rules",
    kind: "string",
    help: "Policy rules. Use @FILE to read a file, or - for standard input.",
  },
  {
    name: "valid-datacenter",
    kind: "strings",
    value: "value",
    help: "Datacenter in which the policy is valid. Defaults to all. May be specified multiple times.",
  },
];

export const policyListCommand = createAclListCommand(POLICY);
export const policyReadCommand = createAclReadCommand(POLICY);
export const policyDeleteCommand = createAclDeleteCommand(POLICY);

export const policyCreateCommand = createAclCreateCommand(POLICY, {
  usage: "acl policy create -name NAME [options]",
  help: `Creates a policy.

    $ kvorum acl policy create -name web -rules 'service "web" { policy = "write" }'
    $ kvorum acl policy create -name readers -rules @readers.hcl`,
  flags: [...POLICY_FLAGS, createNameFlag(POLICY)],
  validate: (flags) => (flags.string("name") ? undefined : "Missing require '-name' flag"),
  buildBody,
});

export const policyUpdateCommand = createAclUpdateCommand(POLICY, {
  usage: "acl policy update [options]",
  help: "Updates a policy. Unspecified fields keep their values unless -no-merge is set.\n\n    $ kvorum acl policy update -name web -rules @web.hcl",
  flags: [
    ...POLICY_FLAGS,
    { name: "no-merge", kind: "bool", help: "Replaces everything but the ID." },
  ],
  validate: (flags) => validateSelector(POLICY, flags),
  buildBody,
});

async function buildBody(
  flags: FlagSet,
  kept: JsonObject,
  terminal: Terminal,
): Promise<JsonObject> {
  const datacenters = flags.strings("valid-datacenter");
  return {
    Name: flags.string("name") || toDisplayText(kept["Name"]),
    Description: flags.string("description", toDisplayText(kept["Description"])),
    Datacenters: datacenters.length > 0 ? datacenters : (kept["Datacenters"] ?? []),
    Rules: flags.has("rules") ? await readRules(flags, terminal) : toDisplayText(kept["Rules"]),
  };
}

async function readRules(flags: FlagSet, terminal: Terminal): Promise<string> {
  const rules = await readTextArgument(flags.string("rules"), terminal);
  rejectRuleMistakes(rules, flags.bool("literal-names"), (message) =>
    terminal.error(`Warning: ${escapeToSingleLine(message)}`),
  );
  return rules;
}

/**
 * Throws `BadRequestError` if a rule cannot match what it appears to. With `warn`, such a rule is
 * only reported if it grants `write`.
 */
export function rejectRuleMistakes(
  rules: string,
  allowsLiteralNames: boolean,
  warn?: (message: string) => void,
): void {
  const found = runAllSteps(findRuleMistakes(rules)).filter(
    ({ kind }) => kind === "keyword" || !allowsLiteralNames,
  );
  const mistakes = found.filter(({ isGrant }) => warn === undefined || !isGrant);
  if (mistakes.length === 0) {
    for (const { message } of found) warn?.(message);
    return;
  }
  const advice = mistakes.some(({ kind }) => kind === "name")
    ? "\nIf the names are meant exactly as written, add -literal-names"
    : "";
  throw new BadRequestError(formatRuleMistakes(mistakes) + advice);
}
