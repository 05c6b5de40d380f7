// Validates the references between ACL files, and reports the servers' errors by file.
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { escapeToSingleLine } from "../../../escape.ts";
import { rejectRuleMistakes } from "../policy.ts";
import { type AclDefinition, getLabel } from "./definitions.ts";
import { type AclPlan, isBuiltIn } from "./plan.ts";
import type { DeclaredObject } from "./read-files.ts";
import type { StoredObject } from "./read-stored.ts";
import type { PlanVerdict } from "./send-plan.ts";

const MAX_LISTED_PROBLEMS = 20;

interface CheckedPlan {
  readonly plan: AclPlan;
  readonly stored: readonly StoredObject[];
  readonly verdict: PlanVerdict;
}

/** Throws a `BadRequestError` that names the file and the problem of each invalid object. */
export function validateAclFiles(
  declared: readonly DeclaredObject[],
  { plan, stored, verdict }: CheckedPlan,
  allowsLiteralNames: boolean,
): void {
  const labels = new Set(plan.result.map(getLabel));
  const owners = new Map(
    stored.filter(isBuiltIn).map(({ definition }) => [getLabel(definition), "Kvorum itself"]),
  );
  const refusals = new Map(
    Array.from(verdict.problems, ([{ definition }, message]) => [getLabel(definition), message]),
  );
  const problems: string[] = [];
  for (const { definition, file } of declared) {
    const label = getLabel(definition);
    const owner = owners.get(label);
    owners.set(label, file);
    try {
      if (owner !== undefined) throw new BadRequestError(`it is already defined by ${owner}`);
      if (definition.kind === "policy") rejectRuleMistakes(definition.rules, allowsLiteralNames);
      rejectImpossibleDatacenters(definition);
      const missing = listReferences(definition).find((each) => !labels.has(each));
      const refusal = refusals.get(label);
      // A role's missing policy is better named by the files than by the servers.
      if (missing !== undefined && (definition.kind === "role" || refusal === undefined))
        throw new BadRequestError(`no file defines the ${missing}`);
      if (refusal !== undefined) throw new BadRequestError(refusal);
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

/** Throws for a name that no datacenter can have, because its rules would never apply. */
function rejectImpossibleDatacenters(definition: AclDefinition): void {
  const name = listDatacenters(definition).find((each) => each !== each.toLowerCase());
  if (name !== undefined)
    throw new BadRequestError(`write the datacenter ${JSON.stringify(name)} in lower case`);
}

function listDatacenters(definition: AclDefinition): readonly string[] {
  if (definition.kind === "policy") return definition.datacenters;
  if (definition.kind !== "role") return [];
  const { serviceIdentities, templatedPolicies, nodeIdentities } = definition;
  return [
    ...[...serviceIdentities, ...templatedPolicies].flatMap(({ datacenters }) => datacenters),
    ...nodeIdentities.map(({ datacenter }) => datacenter),
  ];
}

/** Returns the labels of the objects that a definition names. */
function listReferences(definition: AclDefinition): readonly string[] {
  if (definition.kind === "role") return definition.policies.map((name) => `policy ${name}`);
  if (definition.kind === "policy") return [];
  const { bindType, bindName } = definition;
  // A login ignores a missing role or policy, so a misspelled name would go unnoticed.
  const isFixed = (bindType === "role" || bindType === "policy") && !bindName.includes("${");
  return isFixed ? [`${bindType} ${bindName}`] : [];
}
