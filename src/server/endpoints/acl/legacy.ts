import { BadRequestError } from "../../../lib/util/errors.ts";
import { parseRules } from "../../../model/acl/index.ts";
import type { AclFound, AclTokenRow, LegacyTokenInput, Unstored } from "../../../model/index.ts";
import { deny } from "../../access/gate.ts";
import type { ServerContext } from "../../context.ts";
import { newIds } from "./tokens.ts";
import { refuse, writeRow } from "./write.ts";

/** Tokens as they were before Consul 1.4, which old clients still make: the id is the secret, and the rules are the token's own. */
export async function writeLegacyToken(context: ServerContext, { id, name, type, rules }: LegacyTokenInput): Promise<AclFound> {
  if (type !== "client" && type !== "management") refuse("Invalid ACL Type");
  parseRules(rules);
  const found = id === "" ? undefined : context.state.acl.named("aclTokens", id).value;
  if (id === "anonymous" && found === undefined) throw new BadRequestError("The anonymous token does not exist yet");
  const ids = found ?? { ...newIds(context), ...(id === "" ? {} : { secretId: id }) };
  const put: Unstored<AclTokenRow> = {
    ...(found === undefined ? EMPTY : unstored(found)),
    id: ids.id,
    secretId: ids.secretId,
    description: name,
    legacyType: type,
    legacyRules: rules,
  };
  return writeRow(context, { table: "aclTokens", seen: found?.modifyIndex ?? 0, put });
}

export async function cloneLegacyToken(context: ServerContext, secretId: string): Promise<AclFound> {
  const source = context.state.acl.named("aclTokens", secretId).value;
  if (source === undefined || source.legacyType === "") return deny();
  return writeRow(context, { table: "aclTokens", seen: 0, put: { ...unstored(source), ...newIds(context) } });
}

const EMPTY = { policies: [], serviceIdentities: [], nodeIdentities: [], roles: [], local: false, authMethod: "", expiresAt: undefined };

function unstored({ createIndex, modifyIndex, createdAt, updatedAt, ...token }: AclTokenRow): Unstored<AclTokenRow> {
  return token;
}
