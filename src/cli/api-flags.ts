import { readdir } from "node:fs/promises";
import { join } from "node:path";
import {
  Client,
  type ClientOptions,
  clientOptionsOf,
  type Environment,
  followTokenFile,
  readTlsFilesFromEnv,
  type TlsClientOptions,
  type TlsFiles,
} from "../api/client/index.ts";
import { decodeText } from "../lib/util/encoding/text-file.ts";
import { getErrorMessage, KvorumError, wrapError } from "../lib/util/errors.ts";
import { toFileError } from "../lib/util/file-error.ts";
import { AdvisingClient } from "./advising-client.ts";
import type { Terminal } from "./command.ts";
import { applyContext } from "./context/store.ts";
import type { FlagSet, FlagSpec } from "./flags.ts";
import { readFileBytes, readTextFile } from "./input.ts";

/** Flags that configure the connection to the agent. */
export const CLIENT_FLAGS: readonly FlagSpec[] = [
  {
    name: "ca-file",
    kind: "string",
    mayBeEmpty: true,
    value: "value",
    help: "Path to a CA certificate to trust for HTTPS. Can also be set with CONSUL_CACERT.",
  },
  {
    name: "ca-path",
    kind: "string",
    mayBeEmpty: true,
    value: "value",
    help: "Path to a directory of CA certificates to trust for HTTPS. Can also be set with CONSUL_CAPATH.",
  },
  {
    name: "client-cert",
    kind: "string",
    mayBeEmpty: true,
    value: "value",
    help: "Path to a client certificate for HTTPS. Can also be set with CONSUL_CLIENT_CERT.",
  },
  {
    name: "client-key",
    kind: "string",
    mayBeEmpty: true,
    value: "value",
    help: "Path to the client certificate's private key. Can also be set with CONSUL_CLIENT_KEY.",
  },
  {
    name: "context",
    kind: "string",
    value: "name",
    help: "Saved context to use in place of the current one. Can also be set with KVORUM_CONTEXT.",
  },
  {
    name: "http-addr",
    kind: "string",
    value: "address",
    help: "Address of the agent: host:port, a URL, or unix:///path. Can also be set with KVORUM_HTTP_ADDR or CONSUL_HTTP_ADDR. Defaults to http://127.0.0.1:8500.",
  },
  {
    name: "tls-server-name",
    kind: "string",
    mayBeEmpty: true,
    value: "value",
    help: "Server name to verify in the agent's certificate. Can also be set with CONSUL_TLS_SERVER_NAME.",
  },
  {
    name: "token",
    kind: "string",
    mayBeEmpty: true,
    value: "value",
    help: "ACL token to use for the request. Can also be set with KVORUM_HTTP_TOKEN or CONSUL_HTTP_TOKEN.",
  },
  {
    name: "token-file",
    kind: "string",
    value: "value",
    help: "Path to a file that contains the ACL token. A running command follows its changes. Can also be set with KVORUM_HTTP_TOKEN_FILE or CONSUL_HTTP_TOKEN_FILE.",
  },
];

/** Flags that select which servers may handle the request. */
export const SERVER_FLAGS: readonly FlagSpec[] = [
  {
    name: "datacenter",
    kind: "string",
    value: "value",
    help: "Datacenter to query. Defaults to the agent's datacenter.",
  },
  {
    name: "stale",
    kind: "bool",
    help: "Allows any server to respond, not only the leader. Reads are faster but may be stale. A command that writes ignores it.",
  },
];

export const NAMESPACE_FLAG: FlagSpec = {
  name: "namespace",
  kind: "string",
  mayBeEmpty: true,
  value: "default",
  help: "Namespaces are a Consul Enterprise feature. Only default is accepted, and it has no effect.",
};

export const IDEMPOTENCY_KEY_FLAG: FlagSpec = {
  name: "idempotency-key",
  kind: "string",
  help: "Names this write. For five minutes, the same command returns the first result instead of writing again.",
};

export const MESSAGE_FLAG: FlagSpec = {
  name: "message",
  kind: "string",
  mayBeEmpty: true,
  help: "The reason for the change, which kv history shows. At most 500 characters.",
};

export function getMessageOptions(flags: FlagSet): { readonly message: string } {
  return { message: flags.string(MESSAGE_FLAG.name) };
}

export function getIdempotencyOptions(flags: FlagSet): { readonly idempotencyKey?: string } {
  const { name } = IDEMPOTENCY_KEY_FLAG;
  return flags.has(name) ? { idempotencyKey: flags.string(name) } : {};
}

/**
 * Creates an API client from flags, environment variables and the selected context. Throws
 * `KvorumError` if they are invalid. The client reads a token file again before each request.
 */
export async function createClientFromFlags(
  flags: FlagSet,
  terminal: Terminal,
): Promise<AdvisingClient> {
  const variables = await applyContext(flags, terminal.env);
  const { tokenFile = "", ...env } = clientOptionsOf(variables);
  const address = flags.string("http-addr", env.address ?? "");
  const token = await readConnectionToken(flags, variables);
  const options: ClientOptions = {
    ...env,
    token,
    ...(address === "" ? {} : { address }),
    datacenter: flags.string("datacenter"),
    stale: flags.bool("stale"),
    tls: await loadTlsOptions(readTlsFiles(flags, variables)),
  };
  const namespace = flags.string("namespace");
  if (namespace !== "" && namespace !== "default")
    throw new KvorumError(
      "config",
      `Cannot use namespace ${JSON.stringify(namespace)}: namespaces are a Consul Enterprise feature`,
    );
  const client = new AdvisingClient(options, terminal);
  const file = flags.string("token-file", tokenFile);
  if (file !== "" && !flags.has("token")) {
    Client.setTokenSource(client, followTokenFile(file, token));
    client.tokenFile = file;
    if (token === "") terminal.error(`Warning: the token file ${file} is empty`);
  }
  return client;
}

/**
 * Returns the token that the flags or the environment name, or an empty string. Rejects with code
 * `config` if a write's token file is empty, because the agent's default token would then apply.
 */
export async function readConnectionToken(flags: FlagSet, env: Environment): Promise<string> {
  const { token = "", tokenFile = "" } = clientOptionsOf(env);
  const file = flags.string("token-file", tokenFile);
  if (file === "") return flags.string("token", token);
  const stored = await readTokenFile(file);
  if (stored === "" && flags.refusesEmptyToken && !flags.has("token"))
    throw new KvorumError(
      "config",
      `The token file ${file} is empty. To write without a token, add -token=""`,
    );
  return flags.string("token", stored);
}

/** Returns the TLS settings that the flags or the environment name. */
export function readTlsFiles(flags: FlagSet, variables: Environment): TlsFiles {
  const env = readTlsFilesFromEnv(variables);
  return {
    caFile: flags.string("ca-file", env.caFile),
    caPath: flags.string("ca-path", env.caPath),
    clientCert: flags.string("client-cert", env.clientCert),
    clientKey: flags.string("client-key", env.clientKey),
    serverName: flags.string("tls-server-name", env.serverName),
    skipVerify: env.skipVerify,
  };
}

/** Reads the TLS files. Rejects with code `config` if a file cannot be read. */
export async function loadTlsOptions(files: TlsFiles): Promise<TlsClientOptions> {
  const { caFile, caPath, clientCert: cert, clientKey: key, serverName, skipVerify } = files;
  if ((cert === "") !== (key === ""))
    throw new KvorumError("config", "both client cert and client key must be provided");
  const authorities = caFile !== "" ? [caFile] : caPath === "" ? [] : await listCaFiles(caPath);
  return {
    authorities: await Promise.all(authorities.map((path) => readPemFile("CA File", path))),
    ...(cert === ""
      ? {}
      : {
          cert: await readPemFile("client cert file", cert),
          key: await readPemFile("client key file", key),
        }),
    ...(serverName === "" ? {} : { serverName }),
    ...(skipVerify ? { skipVerify: true } : {}),
  };
}

async function listCaFiles(directory: string): Promise<readonly string[]> {
  try {
    return (await readdir(directory)).sort().map((name) => join(directory, name));
  } catch (error) {
    throw new KvorumError(
      "config",
      `Error loading CA path: ${getErrorMessage(toFileError(error, "open", directory))}`,
      { cause: error },
    );
  }
}

async function readPemFile(description: string, path: string): Promise<Uint8Array> {
  try {
    return Buffer.from(decodeText(await readFileBytes(path), path, { lossy: true }));
  } catch (error) {
    throw wrapError("config", `Error loading ${description}`, error);
  }
}

async function readTokenFile(path: string): Promise<string> {
  try {
    return (await readTextFile(path)).trim();
  } catch (error) {
    throw wrapError("config", "Error loading token file", error);
  }
}
