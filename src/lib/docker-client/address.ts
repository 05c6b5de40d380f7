import { KvorumError } from "../util/errors.ts";

export const DEFAULT_DOCKER_HOST = "unix:///var/run/docker.sock";

/** The address of a Docker Engine: a Unix socket or a TCP endpoint. */
export interface EngineAddress {
  readonly url: string;
  readonly socketPath: string | undefined;
}

/**
 * Parses a `DOCKER_HOST` value (`unix://PATH` or `tcp://ADDRESS`). An empty value selects the
 * default socket. Throws an error with code `unavailable` for anything else.
 */
export function parseDockerHost(dockerHost: string): EngineAddress {
  const [, scheme, rest = ""] =
    /^(unix|tcp|http):\/\/(.+)$/.exec(dockerHost === "" ? DEFAULT_DOCKER_HOST : dockerHost) ?? [];
  if (scheme === undefined)
    throw new KvorumError(
      "unavailable",
      `Invalid Docker host "${dockerHost}": it begins with neither unix:// nor tcp://`,
    );
  if (scheme === "unix") return { url: "http://docker", socketPath: rest };
  const url = `http://${rest.replace(/\/+$/, "")}`;
  if (!URL.canParse(url))
    throw new KvorumError(
      "unavailable",
      `Invalid Docker host "${dockerHost}": expected tcp://HOST:PORT`,
    );
  return { url, socketPath: undefined };
}

/**
 * Returns the reason why `parseDockerHost` rejects a value, or `undefined` if the value is valid.
 */
export function validateDockerHost(dockerHost: string): string | undefined {
  try {
    parseDockerHost(dockerHost);
    return undefined;
  } catch (error) {
    if (error instanceof KvorumError) return error.message;
    throw error;
  }
}
