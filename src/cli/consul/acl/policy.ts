import { isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import type { Command } from "../../command.ts";
import { failCommand, withApiClient } from "../../command-helpers.ts";
import type { FlagSpec } from "../../flags.ts";
import { readTextArgument } from "../../input.ts";
import { formatAclMetadataLines, OUTPUT_FLAGS, toDisplayText } from "./format.ts";
import {
  ACL_API_FLAGS,
  type AclResourceKind,
  createAclDeleteCommand,
  createAclListCommand,
  createAclReadCommand,
  createIdFlag,
  createNameFlag,
  withResourceKey,
  writeAclResource,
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
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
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

export const policyCreateCommand: Command = {
  usage: "acl policy create -name NAME [options]",
  help: `Creates a policy.

    $ kvorum acl policy create -name web -rules 'service "web" { policy = "write" }'
    $ kvorum acl policy create -name readers -rules @readers.hcl`,
  api: ACL_API_FLAGS,
  flags: [...POLICY_FLAGS, createNameFlag(POLICY)],
  async run(flags, terminal) {
    if (flags.string("name") === "") return failCommand(terminal, "Missing require '-name' flag");
    return withApiClient(
      { flags, terminal, errorPrefix: "Failed to create new policy" },
      async (client) => {
        const rules = await readTextArgument(flags.string("rules"), terminal);
        const body = {
          Name: flags.string("name"),
          Description: flags.string("description"),
          Datacenters: [...flags.strings("valid-datacenter")],
          Rules: rules,
        };
        return writeAclResource(
          client,
          POLICY,
          { path: POLICY.itemPath, body },
          { flags, terminal },
        );
      },
    );
  },
};

export const policyUpdateCommand: Command = {
  usage: "acl policy update [options]",
  help: "Updates a policy. Unspecified fields keep their values unless -no-merge is set.\n\n    $ kvorum acl policy update -name web -rules @web.hcl",
  api: ACL_API_FLAGS,
  flags: [
    ...POLICY_FLAGS,
    createIdFlag(POLICY),
    createNameFlag(POLICY),
    { name: "no-merge", kind: "bool", help: "Replaces everything but the ID." },
  ],
  async run(flags, terminal) {
    if (flags.string("id") === "" && flags.string("name") === "")
      return failCommand(terminal, "Must specify either the -id or -name parameters");
    return withResourceKey({ flags, terminal }, POLICY, async (client, key) => {
      const path = `${POLICY.itemPath}/${key}`;
      const current = await client.json("GET", path);
      const before: JsonObject = isJsonObject(current) && !flags.bool("no-merge") ? current : {};
      const rules = flags.has("rules")
        ? await readTextArgument(flags.string("rules"), terminal)
        : toDisplayText(before["Rules"]);
      const datacenters = flags.strings("valid-datacenter");
      const body = {
        Name: flags.string("name") || toDisplayText(isJsonObject(current) ? current["Name"] : ""),
        Description: flags.string("description", toDisplayText(before["Description"])),
        Datacenters: datacenters.length > 0 ? [...datacenters] : (before["Datacenters"] ?? []),
        Rules: rules,
      };
      return writeAclResource(client, POLICY, { path, body }, { flags, terminal });
    });
  },
};
