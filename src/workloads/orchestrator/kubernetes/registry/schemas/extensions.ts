import { type Clock, TimeSlicer } from "../../../../../lib/platform/index.ts";
import { getNestedField } from "../../../../../lib/util/objects.ts";
import {
  type AdmissionPolicy,
  type AnyKubeObject,
  asAdmissionPolicy,
  asDefinition,
  asWebhookConfiguration,
  type DefinitionVersion,
  type Webhook,
} from "../../../../../model/kubernetes/index.ts";
import { createInvalidObjectError } from "../../../../../model/kubernetes/schema/index.ts";
import type { Steps } from "../../steps.ts";
import { findMatchingVersion } from "../../webhooks/matching.ts";
import { MAX_SCHEMA_ERRORS } from "../limits.ts";
import { FieldErrorCollector, omitStoredErrors } from "../validation/checker.ts";
import { compileCel } from "./cel.ts";
import { StructureValidator } from "./structure.ts";

/** Admission does not see this kind of request, although a rule with `*` matches it. */
const EXEC = {
  kind: "Pod",
  operation: "CONNECT",
  subresource: "exec",
  apiVersions: ["v1"],
} as const;

/**
 * Checks the schemas of a definition or the expressions of a webhook or policy in time slices, and
 * adds a warning for each part that has no effect. Returns the object to store.
 */
export async function checkExtension(
  clock: Clock,
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
  warnings: string[],
): Promise<AnyKubeObject> {
  const run = <T>(steps: Steps<T>) => new TimeSlicer(clock).drive(steps, "extension validation");
  const [check, stored] = [new FieldErrorCollector(), new FieldErrorCollector()];
  const checked = await run(checkInSteps(object, check, warnings));
  // At the limit, a part of the schema has not been checked, so no error can be tolerated.
  if (before && check.errors.length > 0 && check.errors.length < MAX_SCHEMA_ERRORS)
    await run(checkInSteps(before, stored, []));
  const errors = omitStoredErrors(check.errors, stored.errors);
  if (errors.length > 0)
    throw createInvalidObjectError({ kind: object.kind, name: object.metadata.name }, errors);
  warnings.push(...check.errors.map(({ field, message }) => `${field}: ${message}`));
  return checked;
}

function* checkInSteps(
  object: AnyKubeObject,
  check: FieldErrorCollector,
  warnings: string[],
): Steps<AnyKubeObject> {
  for (const webhook of asWebhookConfiguration(object)?.webhooks ?? [])
    yield* checkWebhook(webhook, warnings);
  const policy = asAdmissionPolicy(object);
  if (policy !== undefined) yield* checkPolicy(policy, check.at("spec"), warnings);
  const definition = asDefinition(object);
  if (definition === undefined) return object;
  const validator = new StructureValidator();
  const versions: DefinitionVersion[] = [];
  for (const [at, version] of (definition.spec.versions ?? []).entries()) {
    const field = check.at("spec.versions").item(at).at("schema.openAPIV3Schema");
    const input = version.schema?.openAPIV3Schema;
    const openAPIV3Schema = input && (yield* validator.validate(input, field));
    versions.push(openAPIV3Schema ? { ...version, schema: { openAPIV3Schema } } : version);
  }
  warnings.push(...validator.warnings);
  const checked = { ...definition, spec: { ...definition.spec, versions } };
  return checked;
}

function* checkWebhook(webhook: Webhook, warnings: string[]): Steps {
  if (findMatchingVersion(webhook, EXEC) !== undefined)
    warnings.push(`${webhook.name}: Kvorum calls no webhook for exec, attach or port-forward`);
  for (const { name, expression = "" } of webhook.matchConditions ?? []) {
    yield;
    const program = compileCel(expression);
    if (typeof program === "string")
      warnings.push(
        `${webhook.name}: Kvorum cannot evaluate the match condition ${name}, so it counts as true (${program})`,
      );
  }
}

function* checkPolicy(
  { spec }: AdmissionPolicy,
  check: FieldErrorCollector,
  warnings: string[],
): Steps {
  const rules = spec.matchConstraints?.resourceRules ?? [];
  if (findMatchingVersion({ rules, matchPolicy: "Exact" }, EXEC) !== undefined)
    warnings.push("Kvorum applies no policy to exec, attach or port-forward");
  if (spec.auditAnnotations) warnings.push("spec.auditAnnotations: Kvorum does not record them");
  for (const list of ["matchConditions", "variables", "validations"] as const)
    for (const [at, item] of (spec[list] ?? []).entries())
      for (const key of ["expression", "messageExpression"]) {
        yield;
        const source = getNestedField(item, key);
        const program = typeof source === "string" ? compileCel(source) : undefined;
        if (typeof program === "string")
          check.at(list).item(at).at(key).invalid(source, `compilation failed: ${program}`);
      }
}
