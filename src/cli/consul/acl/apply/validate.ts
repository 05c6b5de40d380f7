// Finds everything in the files that the servers would refuse, or that would not work.

import type { Client } from "../../../../api/client/index.ts";
import { realClock } from "../../../../lib/platform/index.ts";
import { assertNever } from "../../../../lib/util/assert.ts";
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { asJsonObjects } from "../../../../lib/util/json.ts";
import { parseAclRules } from "../../../../model/acl/index.ts";
import { decodeAuthMethod } from "../../../../model/index.ts";
import { createAuthMethods } from "../../../../server/auth-methods/index.ts";
import {
  type AuthMethodSettings,
  checkAclName,
  checkBindingRule,
  checkIdentities,
  checkUnreservedName,
} from "../../../../server/index.ts";
import { escapeToSingleLine } from "../../../escape.ts";
import { toDisplayText } from "../format.ts";
import { rejectRuleMistakes } from "../policy.ts";
import { type AclDefinition, type BindingRuleDefinition, getLabel } from "./definitions.ts";
import { type AclPlan, isBuiltIn } from "./plan.ts";
import type { DeclaredObject } from "./read-files.ts";
import type { StoredObject } from "./read-stored.ts";

const MAX_LISTED_PROBLEMS = 20;

interface Surroundings {
  /** The labels of the objects that exist after the changes. */
  readonly labels: ReadonlySet<string>;
  readonly methods: ReadonlyMap<string, AuthMethodSettings>;
  readonly allowsLiteralNames: boolean;
}

/** Rejects with a `BadRequestError` that names the file and the problem of each invalid object. */
export async function validateAclFiles(
  client: Client,
  declared: readonly DeclaredObject[],
  { plan, stored }: { readonly plan: AclPlan; readonly stored: readonly StoredObject[] },
  allowsLiteralNames: boolean,
): Promise<void> {
  const labels = new Set(plan.result.map(getLabel));
  const surroundings = { labels, methods: await readAuthMethods(client), allowsLiteralNames };
  const owners = new Map(
    stored.filter(isBuiltIn).map(({ definition }) => [getLabel(definition), "Kvorum itself"]),
  );
  const problems: string[] = [];
  for (const { definition, file } of declared) {
    const label = getLabel(definition);
    const owner = owners.get(label);
    owners.set(label, file);
    try {
      if (owner !== undefined) throw new BadRequestError(`it is already defined by ${owner}`);
      checkDefinition(definition, surroundings);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const lines = `${file}: ${label}: ${error.message}`.split("\n");
      problems.push(lines.map(escapeToSingleLine).join("\n"));
    }
  }
  if (problems.length === 0) return;
  const listed = problems.slice(0, MAX_LISTED_PROBLEMS);
  if (listed.length < problems.length)
    listed.push(`... and ${problems.length - listed.length} more`);
  throw new BadRequestError(
    ["the files are invalid, so nothing was applied", ...listed].join("\n"),
  );
}

async function readAuthMethods(client: Client): Promise<Surroundings["methods"]> {
  const methods = new Map<string, AuthMethodSettings>();
  for (const { Name } of asJsonObjects(await client.json("GET", "/v1/acl/auth-methods"))) {
    const path = `/v1/acl/auth-method/${encodeURIComponent(toDisplayText(Name))}`;
    methods.set(toDisplayText(Name), decodeAuthMethod(await client.json("GET", path)));
  }
  return methods;
}

function checkDefinition(definition: AclDefinition, surroundings: Surroundings): void {
  switch (definition.kind) {
    case "policy":
      checkAclName("aclPolicies", definition.name);
      checkUnreservedName(definition.name);
      rejectRuleMistakes(definition.rules, surroundings.allowsLiteralNames);
      parseAclRules(definition.rules);
      break;
    case "role":
      checkAclName("aclRoles", definition.name);
      checkIdentities(definition, "role", false);
      for (const name of definition.policies) requireObject(`policy ${name}`, surroundings);
      break;
    case "binding-rule":
      checkBinding(definition, surroundings);
      break;
    default:
      assertNever(definition);
  }
}

function checkBinding(rule: BindingRuleDefinition, surroundings: Surroundings): void {
  const method = surroundings.methods.get(rule.authMethod);
  if (method === undefined)
    throw new BadRequestError("its auth method does not exist. Run kvorum acl auth-method create");
  checkBindingRule(rule, method, createAuthMethods(realClock));
  // A login ignores a missing role or policy, so a misspelled name would go unnoticed.
  if ((rule.bindType === "role" || rule.bindType === "policy") && !rule.bindName.includes("${"))
    requireObject(`${rule.bindType} ${rule.bindName}`, surroundings);
}

function requireObject(label: string, { labels }: Surroundings): void {
  if (!labels.has(label)) throw new BadRequestError(`no file defines the ${label}`);
}
