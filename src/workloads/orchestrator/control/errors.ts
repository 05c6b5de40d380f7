import { ControlError, type ObjectReference } from "../../../model/workload/index.ts";

export const createBadRequestError = (message: string): ControlError =>
  new ControlError("bad-request", message);
export const createNotFoundError = (message: string): ControlError =>
  new ControlError("not-found", message);
export const createInvalidSpecError = (message: string): ControlError =>
  new ControlError("invalid-spec", message);
export const createPreconditionError = (message: string): ControlError =>
  new ControlError("failed-precondition", message);
export const createOutOfSequenceError = (): ControlError =>
  new ControlError("out-of-sequence", "update out of sequence");

/**
 * Calls `run`. If it throws a `ControlError`, rethrows the error with the kind and name of the
 * object, so that the client can tell which object in its request failed.
 */
export function wrapErrorsWithObjectRef<T>({ kind, name }: ObjectReference, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    throw new ControlError(error.failure.code, error.message, { kind, name });
  }
}
