import { resolve } from "node:path";
import { clientOptionsOf, type Environment, getEnvVariable } from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { readConnectionToken, readTlsFiles } from "../api-flags.ts";
import type { DockerCommand } from "../docker/command.ts";
import { formatDockerTable } from "../docker/table.ts";
import type { FlagSet } from "../flags.ts";
import { isRegularFile } from "../input.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../json-format.ts";
import {
  DEFAULT_CONTEXT,
  readContexts,
  requireContext,
  type SavedContext,
  writeContexts,
} from "./store.ts";

const CONTEXT_NAME = /^[a-zA-Z0-9][\w.-]*$/;

export const contextSetCommand: DockerCommand = {
  usage: "context set [OPTIONS] NAME",
  writes: true,
  help: `Create or replace a context from the connection options

It saves the path of a token file, so later commands use that file's current token.
Without --http-addr, it also saves the address, token and TLS files that the environment names.`,
  flags: [],
  ignoresContext: true,
  async execute({ args: [name = ""], flags, terminal }) {
    if (!CONTEXT_NAME.test(name) || name === DEFAULT_CONTEXT)
      throw new BadRequestError(
        `A context's name consists of letters, digits, dots, hyphens and underscores, and is not "${DEFAULT_CONTEXT}"`,
      );
    // The environment's token belongs to the environment's address.
    const context = await buildContext(flags, flags.has("http-addr") ? {} : terminal.env);
    const { current, contexts } = await readContexts(terminal.env);
    await writeContexts(terminal.env, { current, contexts: { ...contexts, [name]: context } });
    const next = name === current ? "" : ` To use it, run: kvorum context use ${name}`;
    terminal.print(`Saved ${name} for ${context.address}.${next}`);
    return 0;
  },
};

export const contextUseCommand: DockerCommand = {
  usage: "context use CONTEXT",
  writes: true,
  help: `Choose the context of later commands, or "${DEFAULT_CONTEXT}" for none`,
  flags: [],
  ignoresContext: true,
  async execute({ args: [name = ""], terminal }) {
    const { env } = terminal;
    const saved = await readContexts(env);
    if (name !== DEFAULT_CONTEXT) requireContext(saved, name);
    await writeContexts(env, { ...saved, current: name });
    terminal.print(`The current context is ${name}`);
    const overrides = ["HTTP_ADDR", "HTTP_TOKEN", "HTTP_TOKEN_FILE"]
      .flatMap((key) => [`KVORUM_${key}`, `CONSUL_${key}`])
      .concat("KVORUM_CONTEXT")
      .filter((key) => env[key]);
    if (name !== DEFAULT_CONTEXT && overrides.length > 0)
      terminal.error(`The environment takes precedence. Run: unset ${overrides.join(" ")}`);
    return 0;
  },
};

export const contextListCommand: DockerCommand = {
  usage: "context ls [OPTIONS]",
  writes: false,
  help: "List contexts, without their tokens",
  flags: [JSON_FORMAT_FLAG],
  ignoresContext: true,
  async execute({ flags, terminal }) {
    const { current, contexts } = await readContexts(terminal.env);
    const entries = Object.entries(contexts).map(([Name, { address, token, tokenFile }]) => ({
      Name,
      Current: Name === current,
      Address: address,
      HasToken: (token ?? tokenFile) !== undefined,
    }));
    const rows = entries.map(({ Name, Current, Address, HasToken }) => [
      Current ? `${Name} *` : Name,
      Address,
      HasToken ? "yes" : "no",
    ]);
    if (wantsJson(flags)) terminal.print(JSON.stringify(entries));
    else terminal.write(formatDockerTable([["NAME", "ADDRESS", "TOKEN"], ...rows]));
    return 0;
  },
};

export const contextRemoveCommand: DockerCommand = {
  usage: "context rm CONTEXT [CONTEXT...]",
  writes: true,
  help: "Remove contexts",
  flags: [],
  ignoresContext: true,
  async execute({ args, terminal }) {
    const saved = await readContexts(terminal.env);
    for (const name of args) requireContext(saved, name);
    const kept = Object.entries(saved.contexts).filter(([name]) => !args.includes(name));
    const current = args.includes(saved.current) ? DEFAULT_CONTEXT : saved.current;
    await writeContexts(terminal.env, { current, contexts: Object.fromEntries(kept) });
    for (const name of args) terminal.print(name);
    return 0;
  },
};

async function buildContext(flags: FlagSet, env: Environment): Promise<SavedContext> {
  const given = flags.string("http-addr") || getEnvVariable(env, "HTTP_ADDR") || "127.0.0.1:8500";
  const needsScheme = clientOptionsOf(env).ssl === true && !given.includes("://");
  const token = await buildTokenSetting(flags, env);
  const { caFile, caPath, clientCert, clientKey, serverName } = readTlsFiles(flags, env);
  return {
    address: needsScheme ? `https://${given}` : given,
    ...token,
    ...(caFile && { caFile: resolve(caFile) }),
    ...(caPath && { caPath: resolve(caPath) }),
    ...(clientCert && { clientCert: resolve(clientCert), clientKey: resolve(clientKey) }),
    ...(serverName && { serverName }),
  };
}

/** Keeps the path of a token file, because the token in it may be rotated. */
async function buildTokenSetting(
  flags: FlagSet,
  env: Environment,
): Promise<Pick<SavedContext, "token" | "tokenFile">> {
  const token = await readConnectionToken(flags, env);
  const file = flags.has("token") ? "" : flags.string("token-file", clientOptionsOf(env).tokenFile);
  if (file !== "" && (await canBeReadAgain(resolve(file)))) return { tokenFile: resolve(file) };
  return token === "" ? {} : { token };
}

/** A pipe, or a descriptor such as `/dev/stdin`, means nothing to a later command. */
async function canBeReadAgain(path: string): Promise<boolean> {
  if (/^\/(dev\/(stdin|fd)|proc)\b/.test(path)) return false;
  return isRegularFile(path);
}
