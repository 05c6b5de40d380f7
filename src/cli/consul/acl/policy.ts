import { isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import { asking, refused } from "../../asking.ts";
import type { Command } from "../../command.ts";
import type { FlagSpec } from "../../flags.ts";
import { readTextArgument } from "../../input.ts";
import { API, deleteCommand, found, ID_FLAG, type Kind, listCommand, NAME_FLAG, readCommand, writeRow } from "./rows.ts";
import { metaLines, OUTPUT_FLAGS, textOf } from "./shown.ts";

const POLICY: Kind = {
  word: "policy",
  name: "policy",
  one: "/v1/acl/policy",
  all: "/v1/acl/policies",
  key: "ID",
  listedBy: "Name",
  shown: {
    width: 14,
    lines: (row, { meta, listed }) => [
      ["ID", textOf(row["ID"])],
      ...(listed ? [] : [["Name", textOf(row["Name"])] as const]),
      ["Description", textOf(row["Description"])],
      ["Datacenters", Array.isArray(row["Datacenters"]) ? row["Datacenters"].join(", ") : ""],
      ...metaLines(row, meta),
      ...(listed ? [] : [["Rules", textOf(row["Rules"])] as const]),
    ],
  },
};

const WHAT: readonly FlagSpec[] = [
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
  { name: "description", kind: "string", help: "What the policy is for." },
  { name: "rules", kind: "string", help: "The rules; @FILE for those of a file, - for standard input." },
  { name: "valid-datacenter", kind: "strings", value: "value", help: "A datacenter where it is valid; all when not given. May be given several times." },
];

export const policyList = listCommand(POLICY);
export const policyRead = readCommand(POLICY);
export const policyDelete = deleteCommand(POLICY);

export const policyCreate: Command = {
  usage: "acl policy create -name NAME [options]",
  help: `Creates a policy.

    $ kvorum acl policy create -name web -rules 'service "web" { policy = "write" }'
    $ kvorum acl policy create -name readers -rules @readers.hcl`,
  api: API,
  flags: [...WHAT, NAME_FLAG(POLICY)],
  async run(flags, terminal) {
    if (flags.string("name") === "") return refused(terminal, "Missing require '-name' flag");
    return asking({ flags, terminal, fault: "Failed to create new policy" }, async (client) => {
      const rules = await readTextArgument(flags.string("rules"), terminal);
      const body = { Name: flags.string("name"), Description: flags.string("description"), Datacenters: [...flags.strings("valid-datacenter")], Rules: rules };
      return writeRow(client, POLICY, { path: POLICY.one, body }, { flags, terminal });
    });
  },
};

export const policyUpdate: Command = {
  usage: "acl policy update [options]",
  help: `Changes a policy. What no flag names stays as it is, unless -no-merge is given.

    $ kvorum acl policy update -name web -rules @web.hcl`,
  api: API,
  flags: [...WHAT, ID_FLAG(POLICY), NAME_FLAG(POLICY), { name: "no-merge", kind: "bool", help: "Replaces everything but the ID." }],
  async run(flags, terminal) {
    if (flags.string("id") === "" && flags.string("name") === "") return refused(terminal, "Must specify either the -id or -name parameters");
    return found({ flags, terminal }, POLICY, async (client, key) => {
      const path = `${POLICY.one}/${key}`;
      const now = await client.json("GET", path);
      const before: JsonObject = isJsonObject(now) && !flags.bool("no-merge") ? now : {};
      const rules = flags.has("rules") ? await readTextArgument(flags.string("rules"), terminal) : textOf(before["Rules"]);
      const where = flags.strings("valid-datacenter");
      const body = {
        Name: flags.string("name") || textOf(isJsonObject(now) ? now["Name"] : ""),
        Description: flags.string("description", textOf(before["Description"])),
        Datacenters: where.length > 0 ? [...where] : (before["Datacenters"] ?? []),
        Rules: rules,
      };
      return writeRow(client, POLICY, { path, body }, { flags, terminal });
    });
  },
};
