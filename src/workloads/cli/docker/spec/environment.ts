import type { Environment } from "../../../../api/client/index.ts";
import { createInvalidFlagError } from "../../../../cli/docker/flags.ts";
import { readTextFile } from "../../../../cli/input.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";

/**
 * Collects environment variables from files and flags. A bare name takes its value from the local
 * environment, and the last definition wins. Throws Docker's error for invalid input.
 */
export async function loadEnvironmentVariables(
  files: readonly string[],
  texts: readonly string[],
  env: Environment,
): Promise<readonly string[]> {
  const all = new Map<string, string>();
  for (const file of files) for (const line of await readEnvFile(file, env)) setVariable(all, line);
  for (const text of texts) setVariable(all, withValue(text, env));
  return [...all.values()];
}

function setVariable(all: Map<string, string>, line: string): void {
  const name = line.split("=")[0] ?? "";
  if (all.get(name) === line) return;
  all.delete(name);
  all.set(name, line);
}

function withValue(text: string, env: Environment): string {
  if (text.startsWith("=") || text === "")
    throw createInvalidFlagError(
      { name: "env", short: "e", kind: "strings", help: "" },
      text,
      `invalid environment variable: ${text}`,
    );
  const own = text.includes("=") ? undefined : env[text];
  return own === undefined ? text : `${text}=${own}`;
}

/** Unlike Compose's `parseRawEnvFile`, this reports the two distinct errors of Docker's CLI. */
async function readEnvFile(file: string, env: Environment): Promise<readonly string[]> {
  const text = await readTextFile(file);
  return text.split("\n").flatMap((line) => {
    const trimmed = line.trimStart();
    if (trimmed === "" || trimmed.startsWith("#")) return [];
    const name = trimmed.split("=")[0] ?? "";
    if (/\s/.test(name))
      throw new BadRequestError(
        `poorly formatted environment: variable '${name}' contains whitespaces`,
      );
    if (name === "")
      throw new BadRequestError(`poorly formatted environment: no variable name on line '${line}'`);
    if (trimmed.includes("=")) return [trimmed];
    return env[name] === undefined ? [] : [`${name}=${env[name]}`];
  });
}
