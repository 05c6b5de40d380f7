import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { asJsonObject, isJsonObject, type JsonObject } from "../../../../lib/util/json.ts";
import { type ContainerSpec, getTaskView } from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import type { TaskAssignment } from "../interfaces.ts";
import { findSecretOrConfigEntries } from "../task-data.ts";

const DOCKER_HUB = "docker.io";

/**
 * Returns an image's registry host. The first path component is a host if it is `localhost` or
 * contains a dot or colon.
 */
export function getRegistryHost(image: string): string {
  return /^([^/]*[.:][^/]*|localhost)\//.exec(image)?.[1] ?? DOCKER_HUB;
}

/**
 * Returns the values of `X-Registry-Auth` to try for a container's image, starting with the pull
 * secret entry that matches the image most specifically. A missing secret is skipped, since the
 * image may be public. Without credentials, the only value is an empty string.
 */
export function listRegistryAuths(work: TaskAssignment, spec: ContainerSpec): readonly string[] {
  const { Image: image = "", PullSecrets = [] } = spec;
  const host = getRegistryHost(image);
  const location = normalizeLocation(image.startsWith(`${host}/`) ? image : `${host}/${image}`);
  const distinct = new Map(
    PullSecrets.map((secret) => [`${secret.Kind}/${secret.Name.toLowerCase()}`, secret]),
  );
  const matching = [...distinct.values()]
    .flatMap((secret) =>
      Object.values(findSecretOrConfigEntries(work, secret) ?? {}).flatMap((file) =>
        parseAuths(file, secret.Name),
      ),
    )
    .filter(([prefix]) => isWithin(location, prefix))
    .sort(([one], [other]) => other.length - one.length);
  if (matching.length === 0)
    return [(spec.PullOptions ?? getTaskView(work.task.spec).main.PullOptions)?.RegistryAuth ?? ""];
  return [...new Set(matching.map(([, entry]) => encodeAuth(entry, host)))];
}

function encodeAuth({ auth, ...fields }: JsonObject, host: string): string {
  const [username, password] = Buffer.from(String(auth ?? ""), "base64")
    .toString("utf8")
    .split(/:(.*)/s);
  const credentials = { ...fields, ...(username && { username, password }), serveraddress: host };
  return Buffer.from(JSON.stringify(credentials)).toString("base64url");
}

/** Parses a base64-encoded `config.json`, or the older `.dockercfg`, which lacks `auths`. */
function parseAuths(base64: string, name: string): readonly (readonly [string, JsonObject])[] {
  try {
    const file = parseJson(Buffer.from(base64, "base64").toString("utf8").trim());
    const auths = isJsonObject(file) ? (file["auths"] ?? file) : undefined;
    return Object.entries(asJsonObject(auths)).flatMap(([location, entry]) =>
      isJsonObject(entry) ? [[normalizeLocation(location), entry] as const] : [],
    );
  } catch {
    // Discard the parser's error message, because it may contain part of the secret.
    throw new TaskError(`the pull secret ${JSON.stringify(name)} is not valid JSON`);
  }
}

function normalizeLocation(location: string): string {
  return location
    .toLowerCase()
    .replace(/^https?:\/\//, "")
    .replace(/^([^/]+)\/v[12]\/?$/, "$1")
    .replace(/\/$/, "")
    .replace(/^(index|registry-1)\.docker\.io(?=\/|$)/, DOCKER_HUB);
}

/** Reports whether an image is in a registry or under a path. `*.` matches one label of a host. */
function isWithin(image: string, prefix: string): boolean {
  const location = prefix.startsWith("*.") ? image.replace(/^[^./]+/, "*") : image;
  const boundary = prefix.includes("/") ? /^([/:@]|$)/ : /^\//;
  return location.startsWith(prefix) && boundary.test(location.slice(prefix.length));
}
