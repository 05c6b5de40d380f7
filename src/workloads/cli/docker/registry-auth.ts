import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { Environment } from "../../../api/client/index.ts";
import type { DockerCommandContext } from "../../../cli/docker/command.ts";
import type { DockerFlag } from "../../../cli/docker/flags.ts";
import { readTextFile } from "../../../cli/input.ts";
import {
  JsonSyntaxError,
  parseJsonFile,
  parseSingleJsonValue,
} from "../../../lib/util/encoding/json-parse.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import {
  asJsonObject,
  asString,
  isJsonObject,
  type JsonObject,
  writeJson,
} from "../../../lib/util/json.ts";
import type { ServiceSpec } from "../../../model/workload/index.ts";

/** The key under which `docker login` stores Docker Hub credentials. */
const HUB = "https://index.docker.io/v1/";
/** The username that a credential helper returns when the secret is an identity token. */
const TOKEN_USER = "<token>";
/**
 * Timeout for a credential helper. It is long because the helper may prompt the user to unlock a
 * keyring.
 */
const HELPER_TIMEOUT_MS = 60_000;

export const REGISTRY_AUTH_FLAG: DockerFlag = {
  name: "with-registry-auth",
  kind: "bool",
  help: "Send registry authentication details to swarm agents",
};

/**
 * Returns the header that passes the `docker login` credentials for a service's image to the nodes,
 * if `--with-registry-auth` is set. Prints a warning if there are no credentials.
 */
export async function buildRegistryAuthHeaders(
  service: Partial<ServiceSpec>,
  { flags, terminal }: Pick<DockerCommandContext, "flags" | "terminal">,
): Promise<Readonly<Record<string, string>>> {
  if (!flags.bool(REGISTRY_AUTH_FLAG.name)) return {};
  const image = service.TaskTemplate?.ContainerSpec?.Image ?? "";
  const auth = await findRegistryAuth(image, terminal.env);
  if (auth !== undefined) return { "x-registry-auth": auth };
  const file = getDockerConfigPath(terminal.env);
  terminal.error(
    `No credentials for ${getRegistry(image)} in ${file}; nodes will pull ${image} anonymously`,
  );
  return {};
}

/** Returns the `docker login` credentials for an image, in the format of `X-Registry-Auth`. */
export async function findRegistryAuth(
  image: string,
  env: Environment,
): Promise<string | undefined> {
  const registry = getRegistry(image);
  const login = findCredentials(await readDockerConfig(getDockerConfigPath(env)), registry, env);
  if (login === undefined) return undefined;
  const text = writeJson({ ...login, serveraddress: registry });
  return Buffer.from(text).toString("base64").replaceAll("+", "-").replaceAll("/", "_");
}

function getDockerConfigPath(env: Environment): string {
  return join(env["DOCKER_CONFIG"] || join(env["HOME"] || homedir(), ".docker"), "config.json");
}

/**
 * Returns an image's registry. As in Docker, the first path component is the registry if it looks
 * like a hostname.
 */
function getRegistry(image: string): string {
  const [first = "", ...rest] = image.split("/");
  const isHost = rest.length > 0 && (/[.:]/.test(first) || first === "localhost");
  return isHost && first !== "docker.io" && first !== "index.docker.io" ? first : HUB;
}

async function readDockerConfig(file: string): Promise<JsonObject> {
  if (!existsSync(file)) return {};
  try {
    const config = parseJsonFile(await readTextFile(file));
    return asJsonObject(config);
  } catch (error) {
    if (error instanceof JsonSyntaxError)
      throw new BadRequestError(`Cannot read ${file}: ${error.message}`, { cause: error });
    throw error;
  }
}

function findCredentials(
  config: JsonObject,
  registry: string,
  env: Environment,
): JsonObject | undefined {
  const helpers = config["credHelpers"];
  const helper = (isJsonObject(helpers) ? helpers[registry] : undefined) ?? config["credsStore"];
  if (typeof helper === "string" && helper !== "")
    return queryCredentialHelper(`docker-credential-${helper}`, registry, env);
  const auths = config["auths"];
  const [, login] =
    Object.entries(asJsonObject(auths)).find(
      ([address]) => getRegistryHost(address) === getRegistryHost(registry),
    ) ?? [];
  if (!isJsonObject(login)) return undefined;
  const [username, password = ""] = Buffer.from(asString(login["auth"]), "base64")
    .toString("utf8")
    .split(/:(.*)/s);
  const identitytoken = asString(login["identitytoken"]);
  if (identitytoken !== "") return { identitytoken };
  return username === undefined || username === "" ? undefined : { username, password };
}

/** Extracts the host from a registry address. Older credentials are stored under a full URL. */
function getRegistryHost(address: string): string {
  return address.replace(/^https?:\/\//, "").replace(/\/.*$/s, "");
}

/**
 * Queries a helper using the docker-credential-helpers protocol. Returns `undefined` if it has no
 * credentials for the registry.
 */
function queryCredentialHelper(
  program: string,
  registry: string,
  env: Environment,
): JsonObject | undefined {
  const { error, status, stdout, stderr } = spawnSync(program, ["get"], {
    input: registry,
    env: { ...env },
    encoding: "utf8",
    timeout: HELPER_TIMEOUT_MS,
  });
  if (error !== undefined)
    throw new BadRequestError(
      `Failed to get credentials for ${registry} from ${program}: ${error.message}`,
      { cause: error },
    );
  if (status !== 0) {
    // Credential helpers have no error code for missing credentials, so match the message. Any
    // other output indicates a real failure.
    if (stdout.includes("credentials not found")) return undefined;
    throw new BadRequestError(
      `${program} failed for ${registry}: ${`${stdout} ${stderr}`.trim() || `exit status ${status}`}`,
    );
  }
  const response = parseSingleJsonValue(stdout);
  if (!isJsonObject(response)) return undefined;
  const [username, secret] = [asString(response["Username"]), asString(response["Secret"])];
  return username === TOKEN_USER ? { identitytoken: secret } : { username, password: secret };
}
