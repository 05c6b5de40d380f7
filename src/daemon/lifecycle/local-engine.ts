import { stat } from "node:fs/promises";

const DEFAULT_SOCKET = "/var/run/docker.sock";

/**
 * Returns the local container engine's address: the configured one, else `DOCKER_HOST`, else the
 * default socket. Returns `undefined` if there is none.
 */
export async function findLocalEngine(
  configured: string,
  dockerHost: string | undefined,
): Promise<string | undefined> {
  if (configured === "none") return undefined;
  if (configured !== "") return configured;
  if (dockerHost !== undefined && dockerHost !== "") return dockerHost;
  try {
    return (await stat(DEFAULT_SOCKET)).isSocket() ? `unix://${DEFAULT_SOCKET}` : undefined;
  } catch {
    // A socket that is missing or inaccessible cannot be used.
    return undefined;
  }
}
