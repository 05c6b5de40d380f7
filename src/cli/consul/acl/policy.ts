import type { JsonObject } from "../../../lib/util/json.ts";
import type { Terminal } from "../../command.ts";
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

const POLICY_FLAGS: readonly FlagSpec[] = [
  { name: "description", kind: "string", help: "Description of the policy." },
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
    Rules: flags.has("rules")
      ? await readTextArgument(flags.string("rules"), terminal)
      : toDisplayText(kept["Rules"]),
  };
}
