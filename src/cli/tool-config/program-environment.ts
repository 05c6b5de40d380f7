// Applies the `env` block of a program or a reload command.
import type { Environment } from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { Settings } from "./settings.ts";

export interface EnvironmentRules {
  /** Reports whether the program may get a variable that `custom` does not set. */
  readonly isPassed: (name: string) => boolean;
  readonly custom: Environment;
}

/** Throws `BadRequestError` for an invalid pattern or variable. */
export function readEnvironmentRules(
  settings: Settings,
  block: "exec.env" | "template.exec.env",
): EnvironmentRules {
  const isPristine = settings.get(`${block}.pristine`) === true;
  const allowed = (settings.get(`${block}.allowlist`) ?? []).map(compileGlob);
  const denied = (settings.get(`${block}.denylist`) ?? []).map(compileGlob);
  const custom = (settings.get(`${block}.custom`) ?? []).map((text) => {
    if (!text.includes("=")) throw new BadRequestError(`${block}.custom needs NAME=VALUE`);
    return text.split(/=(.*)/s, 2);
  });
  return {
    isPassed: (name) =>
      !isPristine &&
      (allowed.length === 0 || allowed.some((pattern) => pattern.test(name))) &&
      !denied.some((pattern) => pattern.test(name)),
    custom: Object.fromEntries(custom),
  };
}

/** Filters `env`, and then adds `unfiltered` and the custom variables. */
export function applyEnvironmentRules(
  { isPassed, custom }: EnvironmentRules,
  env: Environment,
  unfiltered: Environment = {},
): Environment {
  const passed = Object.entries(env).filter(([name]) => isPassed(name));
  return { ...Object.fromEntries(passed), ...unfiltered, ...custom };
}

/**
 * Compiles a pattern of Go's `filepath.Match`. Throws `BadRequestError`. Node's `path.matchesGlob`
 * is experimental in Node 20, and prints a warning.
 */
export function compileGlob(pattern: string): RegExp {
  const source = pattern.replace(/\[(?:\\.|[^\]\\])+\]|\\?\W/gs, (part) => {
    if (part === "*") return "[^/]*";
    if (part === "?") return "[^/]";
    return part.length === 1 ? `\\${part}` : part;
  });
  try {
    return new RegExp(`^${source}$`);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new BadRequestError(`The pattern ${pattern} is invalid`);
  }
}
