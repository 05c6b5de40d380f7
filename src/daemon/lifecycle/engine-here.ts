import { stat } from "node:fs/promises";

const USUAL_SOCKET = "/var/run/docker.sock";

/** The container engine of this machine: the configured one, that of `DOCKER_HOST`, or the one at the usual socket; `undefined`: there is none. */
export async function engineHere(configured: string, dockerHost: string | undefined): Promise<string | undefined> {
  if (configured === "none") return undefined;
  if (configured !== "") return configured;
  if (dockerHost !== undefined && dockerHost !== "") return dockerHost;
  try {
    return (await stat(USUAL_SOCKET)).isSocket() ? `unix://${USUAL_SOCKET}` : undefined;
  } catch {
    // No such file: no engine. One that cannot be looked at cannot be used either.
    return undefined;
  }
}
