import { isJsonArray, isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import { asking, refused } from "../../asking.ts";
import type { Command } from "../../command.ts";
import type { FlagSpec } from "../../flags.ts";
import { GRANT_FLAGS, grantsNothing, grantsOf } from "./grants.ts";
import { API, deleteCommand, found, ID_FLAG, type Kind, listCommand, NAME_FLAG, readCommand, writeRow } from "./rows.ts";
import { grantLines, metaLines, OUTPUT_FLAGS, textOf } from "./shown.ts";

const ROLE: Kind = {
  word: "role",
  name: "role",
  one: "/v1/acl/role",
  all: "/v1/acl/roles",
  key: "ID",
  listedBy: "Name",
  shown: {
    width: 14,
    lines: (row, { meta, listed }) => [
      ["ID", textOf(row["ID"])],
      ...(listed ? [] : [["Name", textOf(row["Name"])] as const]),
      ["Description", textOf(row["Description"])],
      ...metaLines(row, meta),
      ...grantLines(row),
    ],
  },
};

const WHAT: readonly FlagSpec[] = [...OUTPUT_FLAGS, NAMESPACE_FLAG, ...GRANT_FLAGS, { name: "description", kind: "string", help: "What the role is for." }];

export const roleList = listCommand(ROLE);
export const roleRead = readCommand(ROLE, [], (flags) =>
  flags.string("id") === "" && flags.string("name") !== "" ? `${ROLE.one}/name/${encodeURIComponent(flags.string("name"))}` : undefined,
);
export const roleDelete = deleteCommand(ROLE);

export const roleCreate: Command = {
  usage: "acl role create -name NAME [options]",
  help: `Creates a role: policies and identities that tokens get together.

    $ kvorum acl role create -name deployers -policy-name web -service-identity db`,
  api: API,
  flags: [...WHAT, NAME_FLAG(ROLE)],
  async run(flags, terminal) {
    if (flags.string("name") === "") return refused(terminal, "Missing require '-name' flag");
    const { Roles: none, ...grants } = grantsOf(flags);
    if (grantsNothing(grants))
      return refused(terminal, "Cannot create a role without specifying -policy-name, -policy-id, -service-identity, or -node-identity at least once");
    return asking({ flags, terminal, fault: "Failed to create new role" }, (client) =>
      writeRow(
        client,
        ROLE,
        { path: ROLE.one, body: { Name: flags.string("name"), Description: flags.string("description"), ...grants } },
        { flags, terminal },
      ),
    );
  },
};

export const roleUpdate: Command = {
  usage: "acl role update -id ID [options]",
  help: `Changes a role. What the flags grant is added, unless -no-merge is given.

    $ kvorum acl role update -id 160d274d -policy-name readers`,
  api: API,
  flags: [...WHAT, ID_FLAG(ROLE), NAME_FLAG(ROLE), { name: "no-merge", kind: "bool", help: "Replaces everything but the ID." }],
  async run(flags, terminal) {
    if (flags.string("id") === "") return refused(terminal, "Cannot update a role without specifying the -id parameter");
    return found({ flags, terminal }, ROLE, async (client, key) => {
      const path = `${ROLE.one}/${key}`;
      const now = await client.json("GET", path);
      const before: JsonObject = isJsonObject(now) && !flags.bool("no-merge") ? now : {};
      const { Roles: none, ...grants } = grantsOf(flags);
      const joined = Object.fromEntries(
        Object.entries(grants).map(([name, added]) => [
          name,
          [...(isJsonArray(before[name] ?? null) ? (before[name] as readonly JsonObject[]) : []), ...(added as readonly JsonObject[])],
        ]),
      );
      const body = {
        Name: flags.string("name") || textOf(isJsonObject(now) ? now["Name"] : ""),
        Description: flags.string("description", textOf(before["Description"])),
        ...joined,
      };
      return writeRow(client, ROLE, { path, body }, { flags, terminal });
    });
  },
};
