// Translates the `consul` block into the variables from which every command configures its client.
import type { Environment } from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { omitUndefined } from "../../lib/util/objects.ts";
import type { FlagSet } from "../flags.ts";
import type { Settings } from "./settings.ts";
import { SETTINGS, type Setting, type SettingPath } from "./table.ts";

/** By the names of the variables, without `CONSUL_` or `KVORUM_`. */
type Connection = Readonly<Record<string, string | undefined>>;

/** Returns the environment for the command's own client. Throws `BadRequestError`. */
export function applyConnection(settings: Settings, env: Environment): Environment {
  if ((settings.get("consul.namespace") || "default") !== "default")
    throw new BadRequestError("The setting consul.namespace needs Consul Enterprise");
  return { ...env, ...addPrefix("KVORUM_", readConnection(settings, env)) };
}

/** Lists the variables with which a command or program reaches the same agent as its parent. */
export function listConnectionVariables(
  settings: Settings,
  flags: FlagSet,
  env: Environment,
): Environment {
  const options = {
    HTTP_ADDR: flags.string("http-addr") || undefined,
    HTTP_TOKEN: flags.string("token") || undefined,
    HTTP_TOKEN_FILE: flags.string("token-file") || undefined,
  };
  const connection = { ...readConnection(settings, env), ...omitUndefined(options) };
  // KVORUM_ variables override CONSUL_ ones, so replace any inherited ones too. Otherwise, a child
  // that runs `kvorum` would reach another agent.
  const shadowing = Object.entries(addPrefix("KVORUM_", connection)).filter(([name]) => env[name]);
  const vault = Object.entries<Setting>(SETTINGS).flatMap(([path, { variable }]) => {
    const value = settings.get(path as SettingPath);
    return variable !== undefined && value ? [[variable, String(value)] as const] : [];
  });
  return {
    CONSUL_HTTP_SSL: env["CONSUL_HTTP_SSL"] ?? "false",
    CONSUL_HTTP_SSL_VERIFY: env["CONSUL_HTTP_SSL_VERIFY"] ?? "true",
    ...addPrefix("CONSUL_", connection),
    ...Object.fromEntries([...shadowing, ...vault]),
    ...(settings.get("vault.ssl.verify") === false && { VAULT_SKIP_VERIFY: "true" }),
  };
}

function readConnection(settings: Settings, env: Environment): Connection {
  // Only the two tools read the names without HTTP, so those must not replace the usual ones.
  const readShortName = (name: string): string | undefined =>
    env[`KVORUM_HTTP_${name}`] || env[`CONSUL_HTTP_${name}`] ? undefined : env[`CONSUL_${name}`];
  return {
    HTTP_ADDR: settings.get("consul.address"),
    HTTP_TOKEN: settings.get("consul.token") || readShortName("TOKEN"),
    HTTP_TOKEN_FILE: settings.get("consul.token_file") || readShortName("TOKEN_FILE"),
    HTTP_AUTH: readCredentials(settings),
    ...readTls(settings),
  };
}

function readCredentials(settings: Settings): string | undefined {
  if (settings.get("consul.auth.enabled") === false) return undefined;
  const password = settings.get("consul.auth.password");
  const pair = (settings.get("consul.auth.username") ?? "") + (password ? `:${password}` : "");
  return settings.get("consul.auth") ?? pair;
}

/** Any of the settings enables HTTPS, and `enabled = false` turns all of them off. */
function readTls(settings: Settings): Connection {
  const cert = settings.get("consul.ssl.cert");
  const tls = {
    HTTP_SSL_VERIFY: settings.get("consul.ssl.verify")?.toString(),
    CACERT: settings.get("consul.ssl.ca_cert"),
    CAPATH: settings.get("consul.ssl.ca_path"),
    CLIENT_CERT: cert,
    CLIENT_KEY: cert && (settings.get("consul.ssl.key") || cert),
    TLS_SERVER_NAME: settings.get("consul.ssl.server_name"),
  };
  const isEnabled = settings.get("consul.ssl.enabled") ?? Object.values(tls).some(Boolean);
  return isEnabled ? { ...tls, HTTP_SSL: "true" } : {};
}

function addPrefix(prefix: string, connection: Connection): Environment {
  const present = Object.entries(connection).filter(([, value]) => value);
  return Object.fromEntries(present.map(([name, value]) => [prefix + name, value]));
}
