const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "no such file or directory",
  EACCES: "permission denied",
  EISDIR: "is a directory",
  ENOTDIR: "not a directory",
  ENOSPC: "no space left on device",
  EROFS: "read-only file system",
};

/** A file that cannot be used; the text is Go's: `open x: no such file or directory`. */
export class FileError extends Error {
  override readonly name = "FileError";
}

/** The system's words for a failed file operation, as Go puts them. */
export function fileError(error: unknown, operation: string, path: string): FileError {
  const code = error instanceof Error && "code" in error && typeof error.code === "string" ? error.code : "";
  return new FileError(`${operation} ${path}: ${REASONS[code] ?? (error instanceof Error ? error.message : String(error))}`, { cause: error });
}
