export interface ProcessInfo {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly workingFolder: string;
  readonly userId: number;
  readonly processId: number;
}

export function describeProcess(): ProcessInfo {
  return {
    env: process.env,
    workingFolder: getWorkingDirectory(),
    userId: process.getuid?.() ?? 0,
    processId: process.pid,
  };
}

/** Falls back to the root if the directory has been removed. */
function getWorkingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    return "/";
  }
}
