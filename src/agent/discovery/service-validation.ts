import { BadRequestError } from "../../lib/util/errors.ts";
import {
  type CheckDefinition,
  formatErrorList,
  getMeshServiceErrors,
  getServiceMetaError,
  getWeightsError,
  isWildcardAddress,
  type ServiceDefinition,
} from "../../model/index.ts";
import { isCheckStatus, validateCheckDefinition } from "./checks/kind.ts";
import { InvalidCheckError } from "./definition-errors.ts";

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
  throwIfInvalid("", formatErrorList(getMeshServiceErrors(service)));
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

/** Throws `InvalidCheckError` if the definition is invalid. */
export function assertValidCheck(check: CheckDefinition): void {
  const problem = validateCheckDefinition(check);
  if (problem !== undefined) throw new InvalidCheckError(problem);
}

function throwIfInvalid(prefix: string, problem: string | undefined): void {
  if (problem !== undefined) throw new BadRequestError(prefix + problem);
}
