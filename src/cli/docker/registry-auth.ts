import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { Environment } from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { isJsonObject, type JsonObject, writeJson } from "../../lib/util/json.ts";
import { JsonSyntaxError, parseJsonFile, parseWholeJson } from "../../lib/util/json-parse.ts";
import { readText } from "../input.ts";
import type { DockerCall } from "./command.ts";
import type { DockerFlag } from "./flags.ts";
import { objectIn, textIn } from "./json.ts";

/** Docker Hub under the name that `docker login` gives it. */
const HUB = "https://index.docker.io/v1/";
/** What a credential helper says as the user when the secret is a token. */
const TOKEN_USER = "<token>";
/** A helper may ask a key ring, which may ask the user. */
const HELPER_TIMEOUT_MS = 60_000;

export const WITH_REGISTRY_AUTH: DockerFlag = { name: "with-registry-auth", kind: "bool", help: "Send registry authentication details to swarm agents" };

/**
 * With `--with-registry-auth`, the header that hands the nodes the user's login for the registry of a service's image, as `docker login` has kept it. When there is
 * none, it says so.
 */
export async function authOf(service: JsonObject, { flags, terminal }: Pick<DockerCall, "flags" | "terminal">): Promise<Readonly<Record<string, string>>> {
  if (!flags.bool(WITH_REGISTRY_AUTH.name)) return {};
  const image = textIn(service, "TaskTemplate.ContainerSpec.Image");
  const registry = registryOf(image);
  const { env } = terminal;
  const file = join(env["DOCKER_CONFIG"] || join(env["HOME"] || homedir(), ".docker"), "config.json");
  const login = loginIn(await configIn(file), registry, env);
  if (login === undefined) {
    terminal.error(`No login for ${registry} in ${file}: nodes pull ${image} without one`);
    return {};
  }
  const text = writeJson({ ...login, serveraddress: registry });
  return { "x-registry-auth": Buffer.from(text).toString("base64").replaceAll("+", "-").replaceAll("/", "_") };
}

/** The first part of a name is a registry when it looks like a host. Docker docs, image references. */
function registryOf(image: string): string {
  const [first = "", ...rest] = image.split("/");
  const isHost = rest.length > 0 && (/[.:]/.test(first) || first === "localhost");
  return isHost && first !== "docker.io" && first !== "index.docker.io" ? first : HUB;
}

async function configIn(file: string): Promise<JsonObject> {
  if (!existsSync(file)) return {};
  try {
    const config = parseJsonFile(await readText(file));
    return isJsonObject(config) ? config : {};
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw new BadRequestError(`Cannot read ${file}: ${error.message}`, { cause: error });
    throw error;
  }
}

function loginIn(config: JsonObject, registry: string, env: Environment): JsonObject | undefined {
  const helpers = config["credHelpers"];
  const helper = (isJsonObject(helpers) ? helpers[registry] : undefined) ?? config["credsStore"];
  if (typeof helper === "string" && helper !== "") return loginOfHelper(`docker-credential-${helper}`, registry, env);
  const [, login] = Object.entries(objectIn(config, "auths")).find(([address]) => hostOf(address) === hostOf(registry)) ?? [];
  if (!isJsonObject(login)) return undefined;
  const [username, password = ""] = Buffer.from(textIn(login, "auth"), "base64").toString("utf8").split(/:(.*)/s);
  const identitytoken = textIn(login, "identitytoken");
  if (identitytoken !== "") return { identitytoken };
  return username === undefined || username === "" ? undefined : { username, password };
}

/** Older logins are kept under a whole URL. */
function hostOf(address: string): string {
  return address.replace(/^https?:\/\//, "").replace(/\/.*$/s, "");
}

/** `undefined`: it has none. docker-credential-helpers, protocol: the registry goes in, JSON comes out. */
function loginOfHelper(program: string, registry: string, env: Environment): JsonObject | undefined {
  const { error, status, stdout, stderr } = spawnSync(program, ["get"], { input: registry, env: { ...env }, encoding: "utf8", timeout: HELPER_TIMEOUT_MS });
  if (error !== undefined) throw new BadRequestError(`Cannot ask ${program} for the login at ${registry}: ${error.message}`, { cause: error });
  if (status !== 0) {
    // The protocol reports a missing login only by this text. Anything else is a real failure.
    if (stdout.includes("credentials not found")) return undefined;
    throw new BadRequestError(`${program} failed for ${registry}: ${`${stdout} ${stderr}`.trim() || `exit status ${status}`}`);
  }
  const said = parseWholeJson(stdout);
  if (!isJsonObject(said)) return undefined;
  const [username, secret] = [textIn(said, "Username"), textIn(said, "Secret")];
  return username === TOKEN_USER ? { identitytoken: secret } : { username, password: secret };
}
