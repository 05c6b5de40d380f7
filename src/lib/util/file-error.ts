import { getErrorMessage, getSystemErrorCode } from "./errors.ts";

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "no such file or directory",
  EACCES: "permission denied",
  EISDIR: "is a directory",
  ENOTDIR: "not a directory",
  ENOSPC: "no space left on device",
  EROFS: "read-only file system",
};

/** A failed file operation. The message matches Go's: `open x: no such file or directory`. */
export class FileError extends Error {
  override readonly name = "FileError";
}

/** Converts a system error to a `FileError` with Go's wording. */
export function toFileError(error: unknown, operation: string, path: string): FileError {
  const reason = REASONS[getSystemErrorCode(error)] ?? getErrorMessage(error);
  return new FileError(`${operation} ${path}: ${reason}`, { cause: error });
}
