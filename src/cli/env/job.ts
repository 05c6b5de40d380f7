import { BadRequestError } from "../../lib/util/errors.ts";
import { applyEnvironmentRules, readEnvironmentRules } from "../tool-config/program-environment.ts";
import { locateProgram, prepareProgram } from "../tool-config/program-words.ts";
import type { Job } from "../tool-config/session.ts";
import { decodeValue } from "../tool-config/values.ts";
import { prepareKeys } from "./key-source.ts";
import { prepareLayers } from "./layer-source.ts";
import { parseRolloutOptions } from "./readiness.ts";
import type { EnvInvocation, SourceContext } from "./source-context.ts";

/** Selects the program and the source of its variables. Throws `BadRequestError`. */
export function prepareEnvJob(invocation: EnvInvocation): Job {
  const { flags, settings, env } = invocation;
  const words = selectWords(invocation);
  const rules = readEnvironmentRules(settings, "exec.env");
  const own = settings.get("pristine") ? {} : env;
  const context: SourceContext = {
    ...invocation,
    rules,
    rollout: parseRolloutOptions(flags, words),
    inherited: applyEnvironmentRules(rules, own),
    buildEnvironment: (variables) =>
      applyEnvironmentRules(rules, { ...own, ...Object.fromEntries(variables) }),
  };
  return { words, ...(flags.has("from") ? prepareLayers(context) : prepareKeys(context)) };
}

/** `-exec` wins over the arguments, and those win over a configuration file. */
function selectWords({ flags, settings, env }: EnvInvocation): readonly string[] {
  const { rest } = flags;
  if (rest[0] === "") throw new BadRequestError("The name of the program is empty");
  if (rest.length === 0 || flags.has("exec")) {
    const words = settings.get("exec.command") ?? [];
    if (words.length > 0) return prepareProgram(words, env);
    throw new BadRequestError("Missing the program to run. Name it after --");
  }
  if (flags.has("from")) return settings.get("pristine") ? locateProgram(rest, env) : rest;
  // envconsul joins the arguments, so a shell splits them again and expands the new variables.
  return prepareProgram(decodeValue("command", rest.join(" "), "COMMAND"), env);
}
