import type { Client } from "../../../api/client/index.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { asJsonObject, type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { NAMESPACE_FLAG } from "../../api-flags.ts";
import type { Command } from "../../command.ts";
import { failAs, failCommand, runWithClient } from "../../command-helpers.ts";
import type { FlagSet } from "../../flags.ts";
import { OUTPUT_FLAGS, printAclResource, toDisplayText } from "./format.ts";
import { buildAclGrants } from "./grants.ts";
import { ACL_API_FLAGS, createSelectorFlags, findResource, requireFlag } from "./resources.ts";
import { TOKEN_RESOURCE_KIND } from "./token.ts";
import { receiveToken, TOKEN_SINK_FLAG } from "./token-output.ts";

export const tokenCloneCommand: Command = {
  usage: "acl token clone -id ID [options]",
  writes: true,
  help: "Creates a token with the same permissions as an existing token.",
  api: ACL_API_FLAGS,
  flags: [
    ...OUTPUT_FLAGS,
    NAMESPACE_FLAG,
    ...createSelectorFlags(TOKEN_RESOURCE_KIND),
    {
      name: "description",
      kind: "string",
      mayBeEmpty: true,
      help: "Description of the new token. Defaults to that of the original.",
    },
    {
      name: "expires-ttl",
      kind: "string",
      value: "duration",
      help: "Lifetime of the new token, at least 1m. By default, it expires when the original does.",
    },
    TOKEN_SINK_FLAG,
  ],
  run: runWithClient("Error reading token", async (client, flags, terminal) => {
    const error = requireFlag("id", "clone a token")(flags);
    if (error !== undefined) return failCommand(terminal, error);
    const { path } = await findResource(client, TOKEN_RESOURCE_KIND, flags);
    const body = writeJson({ Description: flags.string("description") });
    const send = (): Promise<JsonValue> =>
      flags.has("expires-ttl")
        ? createRenewedToken(client, path, flags)
        : client.json("PUT", `${path}/clone`, { body });
    const token = await receiveToken(send, { flags, terminal }, "new").catch(
      failAs("Failed to clone token"),
    );
    if (token["ExpirationTime"] !== undefined && !flags.has("expires-ttl"))
      terminal.error(
        `Warning: like the original, the clone expires at ${toDisplayText(token["ExpirationTime"])}. For a new lifetime, add -expires-ttl`,
      );
    return printAclResource(token, TOKEN_RESOURCE_KIND.layout, { flags, terminal });
  }),
};

/** Creates a token with the grants of another, because the API's clone keeps the expiration time. */
async function createRenewedToken(
  client: Client,
  path: string,
  flags: FlagSet,
): Promise<JsonValue> {
  const original = asJsonObject(await client.json("GET", path));
  const grants = buildAclGrants(flags, original);
  if (original["AuthMethod"] !== undefined)
    throw new BadRequestError("a token from a login is renewed by logging in again");
  if (original["Rules"] !== undefined || Object.keys(grants).length === 0)
    throw new BadRequestError("only a token with policies, roles or identities can be renewed");
  const body = writeJson({
    Description: flags.string("description") || toDisplayText(original["Description"]),
    Local: original["Local"] ?? false,
    ExpirationTTL: flags.string("expires-ttl"),
    ...grants,
  });
  return client.json("PUT", TOKEN_RESOURCE_KIND.itemPath, { body });
}
