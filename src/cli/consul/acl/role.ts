import { isJsonArray, isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import { mapValues } from "../../../lib/util/objects.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import type { Command } from "../../command.ts";
import { failCommand, withApiClient } from "../../command-helpers.ts";
import type { FlagSpec } from "../../flags.ts";
import {
  formatAclGrantLines,
  formatAclMetadataLines,
  OUTPUT_FLAGS,
  toDisplayText,
} from "./format.ts";
import { ACL_GRANT_FLAGS, areGrantsEmpty, buildAclGrants, getTemplatedPolicies } from "./grants.ts";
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

const ROLE: AclResourceKind = {
  subcommand: "role",
  name: "role",
  itemPath: "/v1/acl/role",
  listPath: "/v1/acl/roles",
  key: "ID",
  listedBy: "Name",
  layout: {
    width: 14,
    lines: (row, { meta, listed }) => [
      ["ID", toDisplayText(row["ID"])],
      ...(listed ? [] : [["Name", toDisplayText(row["Name"])] as const]),
      ["Description", toDisplayText(row["Description"])],
      ...formatAclMetadataLines(row, meta),
      ...formatAclGrantLines(row),
    ],
  },
};

const COMMON_FLAGS: readonly FlagSpec[] = [
  ...OUTPUT_FLAGS,
  NAMESPACE_FLAG,
  ...ACL_GRANT_FLAGS,
  { name: "description", kind: "string", help: "Description of the role." },
];

export const roleListCommand = createAclListCommand(ROLE);
export const roleReadCommand = createAclReadCommand(ROLE, [], (flags) =>
  flags.string("id") === "" && flags.string("name") !== ""
    ? `${ROLE.itemPath}/name/${encodeURIComponent(flags.string("name"))}`
    : undefined,
);
export const roleDeleteCommand = createAclDeleteCommand(ROLE);

export const roleCreateCommand: Command = {
  usage: "acl role create -name NAME [options]",
  help: "Creates a role: a named set of policies and identities that can be attached to tokens.\n\n    $ kvorum acl role create -name deployers -policy-name web -service-identity db",
  api: ACL_API_FLAGS,
  flags: [...COMMON_FLAGS, createNameFlag(ROLE)],
  async run(flags, terminal) {
    if (flags.string("name") === "") return failCommand(terminal, "Missing require '-name' flag");
    const { Roles: none, ...grants } = buildAclGrants(flags);
    if (areGrantsEmpty(grants))
      return failCommand(
        terminal,
        "Cannot create a role without specifying -policy-name, -policy-id, -service-identity, or -node-identity at least once",
      );
    return withApiClient({ flags, terminal, errorPrefix: "Failed to create new role" }, (client) =>
      writeAclResource(
        client,
        ROLE,
        {
          path: ROLE.itemPath,
          body: { Name: flags.string("name"), Description: flags.string("description"), ...grants },
        },
        { flags, terminal },
      ),
    );
  },
};

export const roleUpdateCommand: Command = {
  usage: "acl role update -id ID [options]",
  help: "Updates a role. The specified policies and identities are added to the existing ones unless -no-merge is set.\n\n    $ kvorum acl role update -id 160d274d -policy-name readers",
  api: ACL_API_FLAGS,
  flags: [
    ...COMMON_FLAGS,
    createIdFlag(ROLE),
    createNameFlag(ROLE),
    { name: "no-merge", kind: "bool", help: "Replaces everything but the ID." },
  ],
  async run(flags, terminal) {
    if (flags.string("id") === "")
      return failCommand(terminal, "Cannot update a role without specifying the -id parameter");
    return withResourceKey({ flags, terminal }, ROLE, async (client, key) => {
      const path = `${ROLE.itemPath}/${key}`;
      const current = await client.json("GET", path);
      const before: JsonObject = isJsonObject(current) && !flags.bool("no-merge") ? current : {};
      const { Roles: none, ...grants } = buildAclGrants(flags);
      const merged = mapValues(grants, (added, name) => [
        ...(isJsonArray(before[name] ?? null) ? (before[name] as readonly JsonObject[]) : []),
        ...(added as readonly JsonObject[]),
      ]);
      const body = {
        Name: flags.string("name") || toDisplayText(isJsonObject(current) ? current["Name"] : ""),
        Description: flags.string("description", toDisplayText(before["Description"])),
        ...getTemplatedPolicies(before),
        ...merged,
      };
      return writeAclResource(client, ROLE, { path, body }, { flags, terminal });
    });
  },
};
