import { type ApiFailure, getResourceInfo, isCustomKind, isResourceKind } from "../index.ts";

/** A failure that the client receives as a Kubernetes `Status`. */
export class StatusError extends Error {
  override readonly name = "StatusError";
  readonly failure: ApiFailure;

  constructor(code: number, reason: string, message: string, details?: ApiFailure["details"]) {
    super(message);
    this.failure = { code, reason, message, ...(details && { details }) };
  }
}

/** Identifies the object that an error is about. */
export interface ErrorObjectRef {
  readonly kind: string;
  readonly name: string;
}

/** One invalid field. */
export interface FieldError {
  readonly field: string;
  readonly reason: string;
  readonly message: string;
}

/** The maximum number of invalid fields that one error lists. */
const MAX_REPORTED_FIELDS = 100;

export function createBadRequestError(message: string): StatusError {
  return new StatusError(400, "BadRequest", message);
}

export function createRequestTooLargeError(message: string): StatusError {
  return new StatusError(413, "RequestEntityTooLarge", `Request entity too large: ${message}`);
}

export function createNotFoundError(subject: ErrorObjectRef): StatusError {
  return new StatusError(404, "NotFound", `${describe(subject)} not found`, getDetails(subject));
}

export function createAlreadyExistsError(subject: ErrorObjectRef): StatusError {
  const message = `${describe(subject)} already exists`;
  return new StatusError(409, "AlreadyExists", message, getDetails(subject));
}

export function createConflictError(
  subject: ErrorObjectRef,
  cause = "the object has been modified; please apply your changes to the latest version and try again",
): StatusError {
  const message = `Operation cannot be fulfilled on ${describe(subject)}: ${cause}`;
  return new StatusError(409, "Conflict", message, getDetails(subject));
}

export function createForbiddenError(subject: ErrorObjectRef, cause: string): StatusError {
  const message = `${describe(subject)} is forbidden: ${cause}`;
  return new StatusError(403, "Forbidden", message, getDetails(subject));
}

/** Creates a 422 error. For a custom resource, `kind` is the kind that clients know. */
export function createInvalidObjectError(
  subject: ErrorObjectRef,
  errors: readonly FieldError[],
  kind = subject.kind,
): StatusError {
  const details = getDetails(subject);
  const { name, group } = details;
  const causes = errors.slice(0, MAX_REPORTED_FIELDS);
  const list = causes.map(({ field, message }) => `${field}: ${message}`).join(", ");
  const summary = causes.length === 1 ? list : `[${list}]`;
  const message = `${qualify(kind, group)} "${name}" is invalid: ${summary}`;
  return new StatusError(422, "Invalid", message, { ...details, kind, causes });
}

function getDetails({ kind, name }: ErrorObjectRef): {
  name: string;
  group?: string;
  kind: string;
} {
  const { group, plural } =
    isResourceKind(kind) || isCustomKind(kind)
      ? getResourceInfo(kind)
      : { group: "", plural: kind };
  return { name, ...(group && { group }), kind: plural };
}

function describe(subject: ErrorObjectRef): string {
  const { name, group, kind } = getDetails(subject);
  return name === "" ? qualify(kind, group) : `${qualify(kind, group)} "${name}"`;
}

function qualify(name: string, group = ""): string {
  return group === "" ? name : `${name}.${group}`;
}
