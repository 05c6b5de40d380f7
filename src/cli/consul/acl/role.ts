import type { JsonObject } from "../../../lib/util/json.ts";
import type { FlagSet, FlagSpec } from "../../flags.ts";
import { formatAclGrantLines, formatAclMetadataLines, toDisplayText } from "./format.ts";
import {
  ACL_GRANT_FLAGS,
  buildAclGrants,
  createClearFlag,
  hasGrantFlags,
  ROLE_LISTS,
  validateGrantFlags,
} from "./grants.ts";
import {
  type AclResourceKind,
  createAclCreateCommand,
  createAclDeleteCommand,
  createAclListCommand,
  createAclReadCommand,
  createAclUpdateCommand,
  createNameFlag,
  requireFlag,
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
  ...ACL_GRANT_FLAGS,
  { name: "description", kind: "string", mayBeEmpty: true, help: "Description of the role." },
];

export const roleListCommand = createAclListCommand(ROLE);
export const roleReadCommand = createAclReadCommand(ROLE, [], (flags) =>
  flags.string("id") === "" && flags.string("name") !== ""
    ? `${ROLE.itemPath}/name/${encodeURIComponent(flags.string("name"))}`
    : undefined,
);
export const roleDeleteCommand = createAclDeleteCommand(ROLE);

export const roleCreateCommand = createAclCreateCommand(ROLE, {
  usage: "acl role create -name NAME [options]",
  help: "Creates a role: a named set of policies and identities that can be attached to tokens.\n\n    $ kvorum acl role create -name deployers -policy-name web -service-identity db",
  flags: [...COMMON_FLAGS, createNameFlag(ROLE)],
  validate(flags) {
    if (flags.string("name") === "") return "Missing require '-name' flag";
    return hasGrantFlags(flags)
      ? validateGrantFlags(flags, ROLE_LISTS)
      : "Cannot create a role without specifying -policy-name, -policy-id, -service-identity, or -node-identity at least once";
  },
  buildBody,
});

export const roleUpdateCommand = createAclUpdateCommand(ROLE, {
  usage: "acl role update -id ID [options]",
  help: "Updates a role. The specified policies and identities are added to the existing ones. -clear first empties one list, and -no-merge all fields.\n\n    $ kvorum acl role update -id 160d274d -policy-name readers",
  flags: [
    ...COMMON_FLAGS,
    createClearFlag(ROLE_LISTS),
    { name: "no-merge", kind: "bool", help: "Replaces everything but the ID." },
  ],
  validate: (flags) =>
    requireFlag("id", "update a role")(flags) ?? validateGrantFlags(flags, ROLE_LISTS),
  buildBody,
});

function buildBody(flags: FlagSet, kept: JsonObject): JsonObject {
  return {
    Name: flags.string("name") || toDisplayText(kept["Name"]),
    Description: flags.string("description", toDisplayText(kept["Description"])),
    ...buildAclGrants(flags, kept),
  };
}
