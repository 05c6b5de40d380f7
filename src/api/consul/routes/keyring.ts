import { findInvalidBase64Offset } from "../../../lib/util/encoding/base64.ts";
import {
  type AgentMember,
  decodeKeyringKey,
  type KeyringOperation,
  type KeyringPoolResponse,
  writeKeyringResponses,
} from "../../../model/index.ts";
import { createJsonBodyRule, decodeBody } from "../body.ts";
import { combineErrors, createBadRequestError, escapeNonAscii } from "../errors.ts";
import { parseBool, parseInteger } from "../numbers.ts";
import type { HttpApiRequest } from "../request.ts";
import { emptyResponse, jsonResponse } from "../responses/route-response.ts";
import { queryParam, type Route } from "../route.ts";
import { DECODE_ERROR_PREFIX } from "./catalog.ts";

const MAX_RELAY_FACTOR = 5;
/** Serf's number for the status `failed`. */
const MEMBER_FAILED = 4;
/** Keeps the warning within the header limits of proxies. */
const MAX_NAMED_MEMBERS = 10;
const PARAMETERS = [
  queryParam(
    "relay-factor",
    "integer",
    "Number of other members that relay each response, from 0 to 5",
  ),
  queryParam(
    "local-only",
    "boolean",
    "Query only the members of the local datacenter. Valid only when listing keys",
  ),
];

/** Routes that manage the gossip encryption keys on all members of all pools. */
export const keyringRoutes: readonly Route[] = [
  createKeyringRoute("GET", "list", "List the gossip keys"),
  createKeyringRoute("POST", "install", "Install a gossip key"),
  createKeyringRoute("PUT", "use", "Change the primary gossip key"),
  createKeyringRoute("DELETE", "remove", "Remove a gossip key"),
];

function createKeyringRoute(
  method: "GET" | "POST" | "PUT" | "DELETE",
  operation: KeyringOperation,
  description: string,
): Route {
  return {
    method,
    path: "/v1/operator/keyring",
    description,
    parameters: PARAMETERS,
    body: method === "GET" ? undefined : createJsonBodyRule("Key"),
    responses: {
      200:
        method === "GET"
          ? "The keys of each pool, with the number of members that have each key installed and as primary"
          : "The operation succeeded on all members",
      400: "A parameter is invalid",
      500: "A member failed or did not respond, or encryption is not enabled",
    },
    async handle(call, context) {
      const text =
        operation === "list"
          ? ""
          : decodeBody(call.body, decodeKeyringKey, `Bad request: ${DECODE_ERROR_PREFIX}`);
      const { relayFactor, localOnly } = parseKeyringParams(call);
      const invalidOffset = findInvalidBase64Offset(text);
      if (invalidOffset !== undefined) {
        const message = `illegal base64 data at input byte ${invalidOffset}`;
        throw combineErrors([
          `WAN error: ${message}`,
          `${context.config.datacenter} (LAN) error: ${message}`,
        ]);
      }
      const options = { datacenter: "", token: call.token };
      const responses = await context.backend.call("Operator.Keyring", {
        operation,
        key: Buffer.from(text, "base64"),
        relayFactor,
        localOnly,
        options,
      });
      const failures = responses.flatMap(formatFailures);
      if (failures.length > 0) throw combineErrors(failures);
      if (operation === "list") return jsonResponse(writeKeyringResponses(responses));
      const members = await context.agent.members({ wan: false, segment: "" });
      const response = emptyResponse(200);
      return { ...response, headers: [...response.headers, ...warnOfFailedMembers(members)] };
    },
  };
}

/** Returns a warning header that lists the members that missed a keyring change, if any did. */
function warnOfFailedMembers(members: readonly AgentMember[]): readonly string[] {
  const failed = members.filter(({ status }) => status === MEMBER_FAILED);
  if (failed.length === 0) return [];
  const names = failed.slice(0, MAX_NAMED_MEMBERS).map(({ name }) => JSON.stringify(name));
  if (failed.length > names.length) names.push(`and ${failed.length - names.length} more`);
  const warning =
    `These members are down, and have missed the change: ${names.join(", ")}. ` +
    "A node of a swarm fetches the keys when it returns. On any other agent, set encrypt to the new key, and delete serf/*.keyring in its data directory";
  return ["X-Kvorum-Warning", escapeNonAscii(warning)];
}

function parseKeyringParams(call: HttpApiRequest): {
  readonly relayFactor: number;
  readonly localOnly: boolean;
} {
  const factor = call.query.get("relay-factor");
  const relayFactor = factor === "" ? 0 : parseInteger(factor);
  if (typeof relayFactor === "string")
    throw createBadRequestError(`Error parsing relay factor: ${relayFactor}`);
  if (relayFactor < 0 || relayFactor > MAX_RELAY_FACTOR)
    throw createBadRequestError(
      `Invalid relay-factor: Relay factor must be in range: [0, ${MAX_RELAY_FACTOR}]`,
    );
  const local = call.query.get("local-only");
  const localOnly = local === "" ? false : parseBool(local);
  if (typeof localOnly === "string")
    throw createBadRequestError(`Error parsing local-only: ${localOnly}`);
  if (localOnly && call.method !== "GET")
    throw createBadRequestError(
      "Invalid use of local-only: local-only can only be set for list requests",
    );
  return { relayFactor, localOnly };
}

function formatFailures({
  wan,
  datacenter,
  error,
  messages,
}: KeyringPoolResponse): readonly string[] {
  if (error === "") return [];
  return [
    `${wan ? "WAN" : `${datacenter} (LAN)`} error: ${error}`,
    ...Object.entries(messages)
      .sort(byNode)
      .map(([node, message]) => `${node}: ${message}`),
  ];
}

function byNode([a]: readonly [string, string], [b]: readonly [string, string]): number {
  return a < b ? -1 : 1;
}
