// Decodes and checks the services and checks of configuration files.
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import {
  type CheckDefinition,
  decodeCheckDefinition,
  decodeServiceDefinition,
  type ServiceDefinition,
  toApiDefinition,
} from "../../model/index.ts";
import type { ServiceAndCheckDefinitions } from "./options.ts";
import {
  assertScriptsAllowed,
  type InvalidDefinitionInfo,
  toCheckDefinitionFailure,
  toServiceDefinitionFailure,
  validateCheck,
  validateService,
} from "./service-validation.ts";

interface DecodedDefinitions {
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly CheckDefinition[];
  /** The errors of the definitions that could not be decoded. */
  readonly errors: readonly InvalidDefinitionInfo[];
}

export function decodeDefinitions(raw: ServiceAndCheckDefinitions): DecodedDefinitions {
  const errors: InvalidDefinitionInfo[] = [];
  const services = decodeAll(raw.services, "service", decodeServiceDefinition, errors);
  const checks = decodeAll(raw.checks, "check", decodeCheckDefinition, errors);
  return { services, checks, errors };
}

/** Throws an error with code `config` if a definition would abort the agent's start. */
export function checkConfiguredDefinitions(
  raw: ServiceAndCheckDefinitions,
  allowsScripts: boolean,
): void {
  const { services, checks } = decodeDefinitions(raw);
  for (const service of services) {
    try {
      validateService(service);
      assertScriptsAllowed(service.checks, "config", allowsScripts);
    } catch (error) {
      throwIfFatal(toServiceDefinitionFailure(service.name, error));
    }
  }
  for (const check of checks) {
    try {
      validateCheck(check);
      assertScriptsAllowed([check], "config", allowsScripts);
    } catch (error) {
      throwIfFatal(toCheckDefinitionFailure(check.name, error));
    }
  }
}

function throwIfFatal({ isFatal, message }: InvalidDefinitionInfo): void {
  if (isFatal) throw new KvorumError("config", message);
}

function decodeAll<T>(
  inputs: readonly JsonValue[],
  kind: "service" | "check",
  decode: (value: JsonValue) => T,
  errors: InvalidDefinitionInfo[],
): readonly T[] {
  return inputs.flatMap((each) => {
    try {
      return [decode(toApiDefinition(each, kind))];
    } catch (error) {
      errors.push({ message: getErrorMessage(error), isFatal: false });
      return [];
    }
  });
}
