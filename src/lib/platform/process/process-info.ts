export interface ProcessInfo {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly workingDirectory: string;
  /** The user may have no passwd entry. */
  readonly userId: number;
  readonly processId: number;
}

export function getCurrentProcessInfo(): ProcessInfo {
  return {
    env: process.env,
    workingDirectory: getWorkingDirectory(),
    userId: process.getuid?.() ?? 0,
    processId: process.pid,
  };
}

/** Returns the working directory, or `/` if it has been removed. */
function getWorkingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    return "/";
  }
}
