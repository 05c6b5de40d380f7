import type { Client } from "../../../api/client/index.ts";
import {
  asJsonObject,
  asJsonObjects,
  isJsonObject,
  type JsonObject,
  writeJson,
} from "../../../lib/util/json.ts";
import { isGlobalResource } from "../../../model/acl/index.ts";
import type { Command } from "../../command.ts";
import { failCommand, printResult, runWithClient } from "../../command-helpers.ts";
import { escapeToSingleLine } from "../../escape.ts";
import type { FlagSet } from "../../flags.ts";
import { PRETTY_FORMAT_FLAG } from "../../json-format.ts";
import { toDisplayText } from "./format.ts";
import { ACL_API_FLAGS, findConflictingFlags, resolveAclResourceKey } from "./resources.ts";
import { TOKEN_RESOURCE_KIND } from "./token.ts";

const EXIT_DENIED = 2;
const SUBJECT_FLAGS = ["id", "policy-name", "role-name"];

export const aclCanCommand: Command = {
  usage: "acl can [options] ACCESS RESOURCE [NAME]",
  writes: false,
  help: `Says whether an access is allowed, and which rule decides. ACCESS is read, list or write, and RESOURCE is a kind of rule, such as key, service or operator. Checks the request's own token, unless an option names another subject, which needs acl:read. Exits with 0 if the access is allowed, and with 2 if it is denied:

    $ kvorum acl can -token-file shop.token write key production/shop/settings
    $ kvorum acl can -role-name shop-team read service billing`,
  // Only the leader answers.
  api: ACL_API_FLAGS.filter(({ name }) => name !== "stale"),
  flags: [
    PRETTY_FORMAT_FLAG,
    { name: "id", kind: "string", help: "AccessorID of a token, or a unique prefix of it." },
    { name: "policy-name", kind: "string", help: "Checks a token that has only this policy." },
    { name: "role-name", kind: "string", help: "Checks a token that has only this role." },
  ],
  run: runWithClient("Error checking the access", async (client, flags, terminal) => {
    const [access = "", resource = "", typedName] = flags.rest;
    const error = findConflictingFlags(flags, SUBJECT_FLAGS) ?? findMistake(flags);
    if (error !== undefined) return failCommand(terminal, error);
    // The kv commands ignore a leading slash too.
    const name = resource === "key" ? typedName?.replace(/^\/+/, "") : typedName;
    const question = { Access: access, Resource: resource, Segment: name };
    const answer = await explainAccess(client, {
      ...question,
      ...(await findSubject(client, flags)),
    });
    const isAllowed = answer["Allow"] === true;
    const target = name === undefined ? resource : `${resource} ${JSON.stringify(name)}`;
    const lines = [
      `${isAllowed ? "Allowed" : "Denied"}: ${access} ${target}`,
      `Rule: ${formatRule(answer)}`,
      ...asJsonObjects(answer["Sources"]).map((source) => `From: ${formatSource(source)}`),
    ];
    printResult({ flags, terminal }, answer, lines.map(escapeToSingleLine));
    return isAllowed ? 0 : EXIT_DENIED;
  }),
};

/** Asks the leader whether an access is allowed. */
export async function explainAccess(client: Client, question: JsonObject): Promise<JsonObject> {
  const body = writeJson(question);
  return asJsonObject(await client.json("POST", "/v1/internal/acl/explain", { body }));
}

function findMistake(flags: FlagSet): string | undefined {
  const [access = "", resource = "", name] = flags.rest;
  // An unset variable must not turn the question into one about the caller's own token.
  const empty = SUBJECT_FLAGS.find((flag) => flags.has(flag) && flags.string(flag) === "");
  if (empty !== undefined) return `The option -${empty} is empty. Give it a value, or omit it`;
  if (!["read", "list", "write"].includes(access)) return "ACCESS must be read, list or write";
  if (name === undefined && !isGlobalResource(resource))
    return "Missing NAME argument. Only acl, host, keyring, mesh and operator have no name";
  return undefined;
}

async function findSubject(client: Client, flags: FlagSet): Promise<JsonObject> {
  if (flags.has("policy-name")) return { Policy: flags.string("policy-name") };
  if (flags.has("role-name")) return { Role: flags.string("role-name") };
  if (!flags.has("id")) return {};
  return { AccessorID: await resolveAclResourceKey(client, TOKEN_RESOURCE_KIND, flags) };
}

function formatRule({ Reason, Rule, DefaultPolicy }: JsonObject): string {
  if (isJsonObject(Rule)) {
    const [keyword, policy] = [toDisplayText(Rule["Keyword"]), toDisplayText(Rule["Policy"])];
    if (Rule["Name"] === undefined) return `${keyword} = "${policy}"`;
    return `${keyword} ${JSON.stringify(Rule["Name"])} { policy = "${policy}" }`;
  }
  if (Reason === "expired") return "none, because the token has expired";
  if (Reason === "management") return "none, because a legacy management token may do everything";
  if (Reason === "no-host-policy") return "none, and acl.enable_host_policy does not require one";
  if (Reason === "needs-rule") return "none, and the default policy never grants this access";
  return `none, so the default policy applies, which is ${toDisplayText(DefaultPolicy)}`;
}

function formatSource({ Kind, Name, Role }: JsonObject): string {
  if (Kind === "legacy") return "the token's own legacy rules";
  const grant = `${toDisplayText(Kind).replace("-", " ")} ${toDisplayText(Name)}`;
  return Role ? `${grant}, through role ${toDisplayText(Role)}` : grant;
}
