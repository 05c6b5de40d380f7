import { type ApiFailure, isKind, KINDS } from "../index.ts";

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
export interface ErrorSubject {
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

export function badRequest(message: string): StatusError {
  return new StatusError(400, "BadRequest", message);
}

export function tooLarge(message: string): StatusError {
  return new StatusError(413, "RequestEntityTooLarge", `Request entity too large: ${message}`);
}

export function notFound(subject: ErrorSubject): StatusError {
  return new StatusError(404, "NotFound", `${describe(subject)} not found`, getDetails(subject));
}

export function alreadyExists(subject: ErrorSubject): StatusError {
  const message = `${describe(subject)} already exists`;
  return new StatusError(409, "AlreadyExists", message, getDetails(subject));
}

export function conflict(
  subject: ErrorSubject,
  cause = "the object has been modified; please apply your changes to the latest version and try again",
): StatusError {
  const message = `Operation cannot be fulfilled on ${describe(subject)}: ${cause}`;
  return new StatusError(409, "Conflict", message, getDetails(subject));
}

export function forbidden(subject: ErrorSubject, cause: string): StatusError {
  const message = `${describe(subject)} is forbidden: ${cause}`;
  return new StatusError(403, "Forbidden", message, getDetails(subject));
}

export function invalid({ kind, name }: ErrorSubject, errors: readonly FieldError[]): StatusError {
  const group = isKind(kind) ? KINDS[kind].group : "";
  const causes = errors.slice(0, MAX_REPORTED_FIELDS);
  const list = causes.map(({ field, message }) => `${field}: ${message}`).join(", ");
  const summary = causes.length === 1 ? list : `[${list}]`;
  const message = `${qualify(kind, group)} "${name}" is invalid: ${summary}`;
  return new StatusError(422, "Invalid", message, { name, group, kind, causes });
}

function getDetails({ kind, name }: ErrorSubject): { name: string; group: string; kind: string } {
  const { group, plural } = isKind(kind) ? KINDS[kind] : { group: "", plural: kind };
  return { name, group, kind: plural };
}

function describe(subject: ErrorSubject): string {
  const { name, group, kind } = getDetails(subject);
  return name === "" ? qualify(kind, group) : `${qualify(kind, group)} "${name}"`;
}

function qualify(name: string, group: string): string {
  return group === "" ? name : `${name}.${group}`;
}
