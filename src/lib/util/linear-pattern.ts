import { RE2JS, RE2JSException } from "re2js";
import { patternSize } from "./pattern-size.ts";

/** Steps of one expression: compiling so many takes 50 ms, for which everything else waits. */
const STEPS_MAX = 10_000;

/**
 * A regular expression in the syntax of Go's regexp (RE2) whose work is bounded by pattern times text: for expressions that come
 * from outside.
 */
export class LinearPattern {
  readonly #pattern: RE2JS;

  private constructor(pattern: RE2JS) {
    this.#pattern = pattern;
  }

  /** `undefined` when it is no valid expression, or too large a one. */
  static parse(pattern: string): LinearPattern | undefined {
    const compiled = compile(pattern);
    return typeof compiled === "string" ? undefined : new LinearPattern(compiled);
  }

  /** Why it is no valid expression, in Go's words; `undefined` when it is one. */
  static fault(pattern: string): string | undefined {
    const compiled = compile(pattern);
    return typeof compiled === "string" ? compiled : undefined;
  }

  /** Whether some part of the text matches. */
  test(text: string): boolean {
    return this.#pattern.test(text);
  }

  /** The first match and what its groups took, as Go's `FindStringSubmatch`. A group that took no part is `undefined`. `undefined` when there is no match. */
  exec(text: string): readonly (string | undefined)[] | undefined {
    const matcher = this.#pattern.matcher(text);
    if (!matcher.find()) return undefined;
    return Array.from({ length: matcher.groupCount() + 1 }, (_, group) => matcher.group(group) ?? undefined);
  }
}

function compile(pattern: string): RE2JS | string {
  if (patternSize(pattern) > STEPS_MAX) return `error parsing regexp: expression is too large: \`${STEPS_MAX} steps\``;
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    // Go names the part that is at fault, also where it is none.
    return error.message.endsWith("`") ? error.message : `${error.message}: \`\``;
  }
}
