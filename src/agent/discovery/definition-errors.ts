import { BadRequestError, getErrorMessage, KvorumError } from "../../lib/util/errors.ts";

/** Thrown for a check definition that cannot be run. */
export class InvalidCheckError extends BadRequestError {
  override readonly name = "InvalidCheckError";
  readonly reason: string;

  constructor(reason: string) {
    super(`Invalid check: ${reason}`);
    this.reason = reason;
  }
}

/** Thrown when a script check is registered on an agent that has script checks disabled. */
export class ScriptsDisabledError extends KvorumError {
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
