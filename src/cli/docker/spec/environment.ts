import type { Environment } from "../../../api/client/index.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { readText } from "../../input.ts";
import { invalid } from "../flags.ts";

/** Environment variables out of files and flags; a name alone takes its value from here, and the last of one name counts. Throws in docker's words. */
export async function environmentOf(files: readonly string[], texts: readonly string[], env: Environment): Promise<readonly string[]> {
  const all = new Map<string, string>();
  for (const file of files) for (const line of await linesOf(file, env)) keep(all, line);
  for (const text of texts) keep(all, withValue(text, env));
  return [...all.values()];
}

function keep(all: Map<string, string>, line: string): void {
  const name = line.split("=")[0] ?? "";
  if (all.get(name) === line) return;
  all.delete(name);
  all.set(name, line);
}

function withValue(text: string, env: Environment): string {
  if (text.startsWith("=") || text === "") throw invalid({ name: "env", short: "e", kind: "strings", help: "" }, text, `invalid environment variable: ${text}`);
  const own = text.includes("=") ? undefined : env[text];
  return own === undefined ? text : `${text}=${own}`;
}

async function linesOf(file: string, env: Environment): Promise<readonly string[]> {
  const text = await readText(file);
  return text.split("\n").flatMap((line) => {
    const begun = line.trimStart();
    if (begun === "" || begun.startsWith("#")) return [];
    const name = begun.split("=")[0] ?? "";
    if (/\s/.test(name)) throw new BadRequestError(`poorly formatted environment: variable '${name}' contains whitespaces`);
    if (name === "") throw new BadRequestError(`poorly formatted environment: no variable name on line '${line}'`);
    if (begun.includes("=")) return [begun];
    return env[name] === undefined ? [] : [`${name}=${env[name]}`];
  });
}
