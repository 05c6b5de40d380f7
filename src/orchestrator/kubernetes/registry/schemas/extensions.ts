import { type Clock, TimeSlicer } from "../../../../lib/platform/index.ts";
import {
  type AnyKubeObject,
  asDefinition,
  asWebhookConfiguration,
  type DefinitionVersion,
  type Webhook,
} from "../../../../model/kubernetes/index.ts";
import { createInvalidObjectError } from "../../../../model/kubernetes/schema/index.ts";
import type { Steps } from "../../steps.ts";
import { findMatchingVersion } from "../../webhooks/matching.ts";
import { FieldErrorCollector } from "../validation/checker.ts";
import { compileCel } from "./cel.ts";
import { StructureValidator } from "./structure.ts";

/**
 * Checks the schemas of a definition or the expressions of a webhook configuration in time slices,
 * and adds a warning for each part that has no effect. Returns the object to store.
 */
export function checkExtension(
  clock: Clock,
  object: AnyKubeObject,
  warnings: string[],
): Promise<AnyKubeObject> {
  return new TimeSlicer(clock).drive(checkInSteps(object, warnings), "extension validation");
}

function* checkInSteps(object: AnyKubeObject, warnings: string[]): Steps<AnyKubeObject> {
  for (const webhook of asWebhookConfiguration(object)?.webhooks ?? [])
    yield* checkWebhook(webhook, warnings);
  const definition = asDefinition(object);
  if (definition === undefined) return object;
  const check = new FieldErrorCollector();
  const validator = new StructureValidator();
  const versions: DefinitionVersion[] = [];
  for (const [at, version] of (definition.spec.versions ?? []).entries()) {
    const field = check.at("spec.versions").item(at).at("schema.openAPIV3Schema");
    const input = version.schema?.openAPIV3Schema;
    const openAPIV3Schema = input && (yield* validator.validate(input, field));
    versions.push(openAPIV3Schema ? { ...version, schema: { openAPIV3Schema } } : version);
  }
  if (check.errors.length > 0)
    throw createInvalidObjectError({ kind: object.kind, name: object.metadata.name }, check.errors);
  warnings.push(...validator.warnings);
  const checked = { ...definition, spec: { ...definition.spec, versions } };
  return checked;
}

function* checkWebhook(webhook: Webhook, warnings: string[]): Steps {
  const exec = {
    kind: "Pod",
    operation: "CONNECT",
    subresource: "exec",
    apiVersions: ["v1"],
  } as const;
  if (findMatchingVersion(webhook, exec) !== undefined)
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
