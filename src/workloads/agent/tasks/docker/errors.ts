import { DockerApiError } from "../../../../lib/docker-client/index.ts";
import { TaskError } from "../errors.ts";

/**
 * Converts a Docker API error to a `TaskError` with the engine's message. Returns `undefined` for
 * the statuses in `ignoredStatuses`.
 */
export async function wrapDockerErrors<T>(
  run: () => Promise<T>,
  {
    ignoredStatuses = [],
    prefix = "",
  }: { readonly ignoredStatuses?: readonly number[]; readonly prefix?: string } = {},
): Promise<T | undefined> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof DockerApiError) || error.status === 503) throw error;
    if (ignoredStatuses.includes(error.status)) return undefined;
    throw new TaskError(prefix + error.message, { cause: error });
  }
}

export function isDockerErrorWithStatus(error: unknown, status: number): boolean {
  const cause = error instanceof TaskError ? error.cause : error;
  return cause instanceof DockerApiError && cause.status === status;
}
