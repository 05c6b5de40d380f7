import { BadRequestError, getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import {
  type CheckDefinition,
  formatErrorList,
  getMeshServiceErrors,
  getServiceMetaError,
  getWeightsError,
  isWildcardAddress,
  type ServiceDefinition,
} from "../../model/index.ts";
import { isCheckStatus, isScriptCheck, validateCheckDefinition } from "./checks/kind.ts";

/**
 * The origin of a registration. A registration from a configuration file is not persisted, and it
 * is removed when the configuration no longer defines it.
 */
export type RegistrationSource = "config" | "remote";

const SCRIPTS_DISABLED_MESSAGES: Readonly<Record<RegistrationSource, string>> = {
  config:
    "Scripts are disabled on this agent; to enable, configure 'enable_script_checks' or 'enable_local_script_checks' to true",
  remote:
    "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true",
};

const INVALID_STATUS_MESSAGE = "Status for checks must 'passing', 'warning', 'critical'";

/**
 * Validates a service definition. Throws `BadRequestError` with the first message that Consul would
 * return.
 */
export function validateService(service: ServiceDefinition): void {
  if (service.name === "") throw new BadRequestError("Missing service name");
  if (isWildcardAddress(service.address)) throw new BadRequestError("Invalid service address");
  throwIfInvalid("Invalid Weights: ", getWeightsError(service.weights));
  throwIfInvalid("Invalid Service Meta: ", getServiceMetaError(service.meta, service.kind));
  throwIfInvalid("", formatErrorList(getMeshServiceErrors(service)) || undefined);
  for (const check of service.checks) assertValidCheck(check);
  for (const { status } of service.checks)
    if (status !== "" && !isCheckStatus(status)) throw new BadRequestError(INVALID_STATUS_MESSAGE);
}

/**
 * Returns the validation error of a sidecar definition, if any. As in Consul, only its checks and
 * metadata are validated.
 */
export function validateSidecar(sidecar: ServiceDefinition): string | undefined {
  const check = sidecar.checks.map(validateCheckDefinition).find((each) => each !== undefined);
  if (check !== undefined) return `Invalid check in sidecar_service: ${check}`;
  if (sidecar.checks.some(({ status }) => status !== "" && !isCheckStatus(status)))
    return INVALID_STATUS_MESSAGE;
  const meta = getServiceMetaError(sidecar.meta, sidecar.kind);
  return meta === undefined ? undefined : `Invalid SidecarService: ${meta}`;
}

/** Validates a check that is registered on its own. Throws `BadRequestError`. */
export function validateCheck(check: CheckDefinition): void {
  if (check.name === "") throw new BadRequestError("Missing check name");
  if (check.status !== "" && !isCheckStatus(check.status))
    throw new BadRequestError("Bad check status");
  assertValidCheck(check);
}

/** Throws `ScriptsDisabledError` for a script check, unless its source may register one. */
export function assertScriptsAllowed(
  checks: readonly CheckDefinition[],
  source: RegistrationSource,
  isAllowed: boolean,
): void {
  if (!isAllowed && checks.some(isScriptCheck))
    throw new ScriptsDisabledError("internal", SCRIPTS_DISABLED_MESSAGES[source]);
}

/** Throws `InvalidCheckError` if the definition is invalid. */
function assertValidCheck(check: CheckDefinition): void {
  const problem = validateCheckDefinition(check);
  if (problem !== undefined) throw new InvalidCheckError(problem);
}

function throwIfInvalid(prefix: string, problem: string | undefined): void {
  if (problem !== undefined) throw new BadRequestError(prefix + problem);
}

/** Thrown for a check definition that cannot be run. */
class InvalidCheckError extends BadRequestError {
  override readonly name = "InvalidCheckError";
  readonly reason: string;

  constructor(reason: string) {
    super(`Invalid check: ${reason}`);
    this.reason = reason;
  }
}

/** Thrown when a script check is registered on an agent that has script checks disabled. */
class ScriptsDisabledError extends KvorumError {
  override readonly name = "ScriptsDisabledError";
}

/** An error in a configured service or check definition. The message matches Consul's. */
export interface InvalidDefinitionInfo {
  readonly message: string;
  /**
   * Whether the error aborts agent startup. As in Consul, an unusable address or an invalid status
   * is not fatal. A check that refers to an unknown service is not fatal either, because the
   * service may later be restored from disk.
   */
  readonly isFatal: boolean;
}

/** Converts a service registration error to a definition error. */
export function toServiceDefinitionFailure(name: string, error: unknown): InvalidDefinitionInfo {
  if (error instanceof InvalidCheckError)
    return {
      message: `Failed to validate checks for service "${name}": ${error.reason}`,
      isFatal: true,
    };
  return {
    message: `Failed to register service "${name}": ${getErrorMessage(error)}`,
    isFatal: error instanceof ScriptsDisabledError,
  };
}

/** Converts a check registration error to a definition error. */
export function toCheckDefinitionFailure(name: string, error: unknown): InvalidDefinitionInfo {
  if (error instanceof InvalidCheckError)
    return {
      message: `Failed to register check '${name}': Check is not valid: ${error.reason}`,
      isFatal: true,
    };
  return {
    message: `Failed to register check '${name}': ${getErrorMessage(error)}`,
    isFatal: error instanceof ScriptsDisabledError,
  };
}
