import { BadRequestError, KvorumError, messageOf } from "../../lib/util/errors.ts";

/** A check that could never run as it is defined. */
export class InvalidCheckError extends BadRequestError {
  override readonly name = "InvalidCheckError";
  readonly reason: string;

  constructor(reason: string) {
    super(`Invalid check: ${reason}`);
    this.reason = reason;
  }
}

/** A check that runs a program, on an agent that may not. */
export class ScriptsDisabledError extends KvorumError {
  override readonly name = "ScriptsDisabledError";
}

/** What is wrong with a definition of the configuration, in Consul's words. */
export interface DefinitionFault {
  readonly message: string;
  /**
   * Whether it ends the agent's start, as in Consul. An address nobody can call or a status that is none does not, nor a check whose service may be among
   * those kept.
   */
  readonly endsStart: boolean;
}

/** Of a service that cannot be registered. */
export function serviceDefinitionFault(name: string, error: unknown): DefinitionFault {
  if (error instanceof InvalidCheckError) return { message: `Failed to validate checks for service "${name}": ${error.reason}`, endsStart: true };
  return { message: `Failed to register service "${name}": ${messageOf(error)}`, endsStart: error instanceof ScriptsDisabledError };
}

/** Of a check that cannot be registered. */
export function checkDefinitionFault(name: string, error: unknown): DefinitionFault {
  if (error instanceof InvalidCheckError) return { message: `Failed to register check '${name}': Check is not valid: ${error.reason}`, endsStart: true };
  return { message: `Failed to register check '${name}': ${messageOf(error)}`, endsStart: error instanceof ScriptsDisabledError };
}
