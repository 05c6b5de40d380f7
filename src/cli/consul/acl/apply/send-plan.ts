// Sends a plan to the servers, which validate it and commit it at one index.
import { type Client, StatusError } from "../../../../api/client/index.ts";
import {
  asJsonObject,
  asJsonObjects,
  type JsonObject,
  writeJson,
} from "../../../../lib/util/json.ts";
import { createUpgradeRequiredError } from "../../../../model/index.ts";
import { toDisplayText } from "../format.ts";
import { toRequestBody } from "./definitions.ts";
import type { AclChange } from "./plan.ts";

export interface PlanVerdict {
  /** Why the servers would refuse each invalid change. */
  readonly problems: ReadonlyMap<AclChange, string>;
  /** Whether the caller would lose `acl:write`. */
  readonly locksOut: boolean;
}

export async function checkChanges(
  client: Client,
  changes: readonly AclChange[],
): Promise<PlanVerdict> {
  if (changes.length === 0) return { problems: new Map(), locksOut: false };
  const { Problems = [], LocksOut } = asJsonObject(await sendChanges(client, changes, true));
  const problems = asJsonObjects(Problems).flatMap(({ Change, Error: message }) => {
    const change = changes[Number(Change)];
    return change ? [[change, toDisplayText(message)] as const] : [];
  });
  return { problems: new Map(problems), locksOut: LocksOut === true };
}

export async function commitChanges(client: Client, changes: readonly AclChange[]): Promise<void> {
  await sendChanges(client, changes, false);
}

/** Reports whether the servers have refused a plan because another client has changed its objects. */
export function isPlanOutdated(error: unknown): boolean {
  return error instanceof StatusError && error.status === 409;
}

function sendChanges(
  client: Client,
  changes: readonly AclChange[],
  isDryRun: boolean,
): ReturnType<Client["json"]> {
  const request = { query: { "dry-run": isDryRun }, body: writeJson(changes.map(encodeChange)) };
  return client.json("PUT", "/v1/acl/apply", request).catch((error: unknown) => {
    const lacksRoute = error instanceof StatusError && error.status === 404;
    throw lacksRoute ? createUpgradeRequiredError("acl apply") : error;
  });
}

function encodeChange({ action, definition, stored }: AclChange): JsonObject {
  const common = { Kind: definition.kind, ...(stored && { ModifyIndex: stored.modifyIndex }) };
  if (action === "delete") return { ...common, Delete: stored.id };
  return { ...common, Object: { ...toRequestBody(definition), ID: stored?.id ?? "" } };
}
