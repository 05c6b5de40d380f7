import { TemplateError } from "./errors.ts";

/**
 * Maximum number of characters that a template function may produce. It is also the default limit
 * of a `TemplateBudget`.
 */
export const MAX_TEMPLATE_LENGTH = 16 * 1024 * 1024;
/** Largest width of a `printf` verb, as in Go. */
export const MAX_FORMAT_WIDTH = 1_000_000;
/**
 * Budget cost of each evaluated node and loop iteration, so that loops that produce no output are
 * also bounded.
 */
export const TEMPLATE_STEP_COST = 8;

/**
 * Limits the total amount of text, including intermediate results, that one or more templates may
 * process.
 */
export class TemplateBudget {
  readonly #limit: number;
  #spent = 0;

  constructor(limit = MAX_TEMPLATE_LENGTH) {
    this.#limit = limit;
  }

  /**
   * Counts characters of output toward the size limit. Throws `TemplateError` once the total
   * exceeds the limit.
   */
  spend(characters: number): void {
    this.#spent += characters;
    if (this.#spent > this.#limit)
      throw new TemplateError(`template: expansion exceeds the limit of ${this.#limit} characters`);
  }
}

/** Formats and joins items. Throws `TemplateError` before the text exceeds the maximum length. */
export function joinWithLengthLimit<T>(
  items: readonly T[],
  separator: string,
  format: (item: T, index: number) => string,
): string {
  const budget = new TemplateBudget();
  const parts = items.map((item, index) => {
    const part = format(item, index);
    budget.spend(part.length + separator.length);
    return part;
  });
  return parts.join(separator);
}
