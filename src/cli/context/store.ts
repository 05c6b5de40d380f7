import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Environment, getEnvVariable } from "../../api/client/index.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { getOwnEntry } from "../../lib/util/objects.ts";
import { dictionary, optional, record, SchemaError, stringSchema } from "../../lib/util/schema.ts";
import type { FlagSet } from "../flags.ts";
import { writeStateFile } from "../output-file.ts";

/** The name that stands for no context, so that only flags and the environment apply. */
export const DEFAULT_CONTEXT = "default";

/** How to connect to one cluster. File paths are absolute. */
export interface SavedContext {
  readonly address: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly caFile?: string;
  readonly caPath?: string;
  readonly clientCert?: string;
  readonly clientKey?: string;
  readonly serverName?: string;
}

export interface SavedContexts {
  readonly current: string;
  readonly contexts: Readonly<Record<string, SavedContext>>;
}

const optionalText = optional(stringSchema);
const savedContextsSchema = record<SavedContexts>({
  current: stringSchema,
  contexts: dictionary(
    record<SavedContext>({
      address: stringSchema,
      token: optionalText,
      tokenFile: optionalText,
      caFile: optionalText,
      caPath: optionalText,
      clientCert: optionalText,
      clientKey: optionalText,
      serverName: optionalText,
    }),
  ),
});
const NO_CONTEXTS: SavedContexts = { current: DEFAULT_CONTEXT, contexts: {} };
/** `HOME` can name another user's directory, for example in a service that drops privileges. */
const ABSENT_CODES: readonly unknown[] = ["ENOENT", "ENOTDIR", "EACCES"];

function findContextFile({ XDG_CONFIG_HOME, HOME }: Environment): string | undefined {
  const directory = XDG_CONFIG_HOME || (HOME && join(HOME, ".config"));
  return directory ? join(directory, "kvorum", "contexts.json") : undefined;
}

/** Reads the user's contexts. Rejects with code `config` if the file is invalid. */
export async function readContexts(env: Environment): Promise<SavedContexts> {
  const path = findContextFile(env);
  if (path === undefined) return NO_CONTEXTS;
  try {
    // Every command comes here, and most would load `fs/promises` and its threads only for this.
    return savedContextsSchema(JSON.parse(decodeText(readFileSync(path), path)), "the file");
  } catch (error) {
    if (error instanceof Error && "code" in error && ABSENT_CODES.includes(error.code))
      return NO_CONTEXTS;
    // The message of a syntax error quotes the file, which holds tokens.
    const reason = error instanceof SchemaError ? error.reason : "it is not readable JSON";
    throw new KvorumError("config", `Cannot use ${path}: ${reason}. Correct or remove the file`);
  }
}

/** Replaces the file atomically. Only its owner can read it. */
export async function writeContexts(env: Environment, saved: SavedContexts): Promise<void> {
  const path = findContextFile(env);
  if (path === undefined)
    throw new KvorumError("config", "Cannot save a context: set HOME or XDG_CONFIG_HOME");
  await writeStateFile(path, [`${JSON.stringify(saved, undefined, 2)}\n`]);
}

/** Returns a context. Throws an error with code `config` if there is none of that name. */
export function requireContext({ contexts }: SavedContexts, name: string): SavedContext {
  const context = getOwnEntry(contexts, name);
  if (context !== undefined) return context;
  throw new KvorumError(
    "config",
    `No context is named ${JSON.stringify(name)}. Run "kvorum context ls" to list them`,
  );
}

/**
 * Returns the environment with the selected context's settings in place of the variables that are
 * not set. If a flag or a variable names another address, no part of the context applies.
 */
export async function applyContext(flags: FlagSet, env: Environment): Promise<Environment> {
  const requested = flags.string("context") || env["KVORUM_CONTEXT"];
  if (requested === DEFAULT_CONTEXT) return env;
  const saved = await readContexts(env);
  const name = requested || saved.current;
  if (name === DEFAULT_CONTEXT) return env;
  const context = requireContext(saved, name);
  const address = flags.string("http-addr", getEnvVariable(env, "HTTP_ADDR") ?? context.address);
  if (address !== context.address) {
    if (!requested) return env;
    throw new KvorumError(
      "config",
      `Context ${name} is for ${context.address}, but -http-addr or KVORUM_HTTP_ADDR names ${address}. Use only one of them`,
    );
  }
  // A CA file takes precedence over a CA directory, so a setting of either replaces both.
  const hasOwnCa = flags.has("ca-path") || getEnvVariable(env, "CAPATH") !== undefined;
  // A token file takes precedence over a token, so any other token must replace the file.
  const hasOwnToken = flags.has("token") || getEnvVariable(env, "HTTP_TOKEN") !== undefined;
  const variables = Object.entries({
    HTTP_ADDR: context.address,
    HTTP_TOKEN: context.token,
    HTTP_TOKEN_FILE: hasOwnToken ? undefined : context.tokenFile,
    CACERT: hasOwnCa ? undefined : context.caFile,
    CAPATH: context.caPath,
    CLIENT_CERT: context.clientCert,
    CLIENT_KEY: context.clientKey,
    TLS_SERVER_NAME: context.serverName,
  }).map(([key, value]) => [`KVORUM_${key}`, getEnvVariable(env, key) ?? value]);
  return { ...env, ...Object.fromEntries(variables) };
}
