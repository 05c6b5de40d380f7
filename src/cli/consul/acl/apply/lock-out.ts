// Keeps an apply from taking away the access that its caller needs in order to apply again.
import type { Client } from "../../../../api/client/index.ts";
import { parseRfc3339Time } from "../../../../lib/platform/index.ts";
import { asJsonObject } from "../../../../lib/util/json.ts";
import { AuthorizerFactory, renderTemplatedPolicy } from "../../../../model/acl/index.ts";
import { decodeToken, type TemplatedPolicy } from "../../../../model/index.ts";
import { explainAccess } from "../can.ts";
import { toDisplayText } from "../format.ts";
import { type AclDefinition, getLabel } from "./definitions.ts";
import type { AclChange, AclPlan } from "./plan.ts";
import type { StoredObject } from "./read-stored.ts";

/** The grants that can hold an `acl` rule. Policies and roles are named by their labels. */
interface Grants {
  readonly labels: readonly string[];
  readonly templatedPolicies: readonly TemplatedPolicy[];
}

export interface Caller extends Grants {
  readonly canWrite: boolean;
  /** Set for a legacy management token, whose access depends on no policy. */
  readonly isManagement: boolean;
  /** The auth method that has created the token, or empty. */
  readonly authMethod: string;
  readonly datacenter: string;
  readonly authorizers: AuthorizerFactory;
}

type Objects = ReadonlyMap<string, AclDefinition>;

export async function readCaller(client: Client): Promise<Caller> {
  const answer = await explainAccess(client, { Access: "write", Resource: "acl" });
  const path = `/v1/acl/token/${encodeURIComponent(toDisplayText(answer["AccessorID"]))}`;
  const row = asJsonObject(await client.json("GET", path));
  const { policies, roles, templatedPolicies = [] } = decodeToken(row, parseRfc3339Time);
  return {
    labels: [
      ...policies.map(({ name }) => `policy ${name}`),
      ...roles.map(({ name }) => `role ${name}`),
    ],
    templatedPolicies,
    canWrite: answer["Allow"] === true,
    isManagement: answer["Reason"] === "management",
    authMethod: toDisplayText(row["AuthMethod"]),
    datacenter: toDisplayText(answer["Datacenter"]),
    authorizers: new AuthorizerFactory({
      defaultPolicy: answer["DefaultPolicy"] === "allow" ? "allow" : "deny",
    }),
  };
}

/**
 * Orders the changes so that the caller has `acl:write` after each one, and can therefore repeat
 * an interrupted apply. `lockingOut` has the changes for which no such place exists.
 */
export function orderChanges(
  { changes, result }: AclPlan,
  stored: readonly StoredObject[],
  caller: Caller,
): { readonly ordered: readonly AclChange[]; readonly lockingOut: readonly AclChange[] } {
  if (!caller.canWrite || caller.isManagement) return { ordered: changes, lockingOut: [] };
  const objects = new Map(stored.map(({ definition }) => [getLabel(definition), definition]));
  const remaining = new Set(result.map(getLabel));
  const set = (label: string, definition: AclDefinition | undefined): unknown =>
    definition === undefined ? objects.delete(label) : objects.set(label, definition);
  const couldLogIn = canLogInToWrite(objects, caller);
  const tryChange = ({ action, definition }: AclChange): boolean => {
    const label = getLabel(definition);
    const previous = objects.get(label);
    // The second of two binding rules with one label is deleted, and the first stays.
    if (action === "delete" && remaining.has(label)) return true;
    set(label, action === "delete" ? undefined : definition);
    const isSafe =
      grantsWrite(caller, objects, caller) && (!couldLogIn || canLogInToWrite(objects, caller));
    if (!isSafe) set(label, previous);
    return isSafe;
  };

  const ordered: AclChange[] = [];
  let pending = changes;
  for (;;) {
    const postponed: AclChange[] = [];
    for (const change of pending) (tryChange(change) ? ordered : postponed).push(change);
    if (postponed.length === pending.length) return { ordered, lockingOut: postponed };
    pending = postponed;
  }
}

function grantsWrite(grants: Grants, objects: Objects, caller: Caller): boolean {
  const rules = listRules(grants, objects, caller.datacenter);
  const permissions = { accessorId: "", isManagement: false, rules, services: [], nodes: [] };
  return caller.authorizers.create(permissions).allowsGlobal("acl", "write");
}

function listRules(grants: Grants, objects: Objects, datacenter: string): readonly string[] {
  const appliesHere = ({ datacenters }: { readonly datacenters: readonly string[] }): boolean =>
    datacenters.length === 0 || datacenters.includes(datacenter);
  const linked = grants.labels.flatMap((label) => {
    const object = objects.get(label);
    if (object?.kind === "policy") return appliesHere(object) ? [object.rules] : [];
    if (object?.kind !== "role") return [];
    const labels = object.policies.map((name) => `policy ${name}`);
    return listRules({ ...object, labels }, objects, datacenter);
  });
  return [...linked, ...grants.templatedPolicies.filter(appliesHere).map(renderTemplatedPolicy)];
}

/**
 * Reports whether the caller's auth method has a binding rule that grants `acl:write`. The caller's
 * claims are unknown, so any selector counts, and a name with a variable stands for its own grants.
 */
function canLogInToWrite(objects: Objects, caller: Caller): boolean {
  return [...objects.values()].some((rule) => {
    if (rule.kind !== "binding-rule" || rule.authMethod !== caller.authMethod) return false;
    const template = { templateName: rule.bindName, name: "", datacenters: [] };
    const bound = {
      labels: [`${rule.bindType} ${rule.bindName}`],
      templatedPolicies: rule.bindType === "templated-policy" ? [template] : [],
    };
    return grantsWrite(rule.bindName.includes("${") ? caller : bound, objects, caller);
  });
}
