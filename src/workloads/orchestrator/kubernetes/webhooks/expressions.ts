import { inputQueue } from "../../../../lib/platform/index.ts";
import type { NamedExpression } from "../../../../model/kubernetes/index.ts";
import type { UnstructuredObject } from "../../../../model/kubernetes/schema/index.ts";
import { MAX_OBJECT_RULE_COST } from "../registry/limits.ts";
import { type CelResult, compileCel, evaluateCel, toCelValue } from "../registry/schemas/cel.ts";

/** Evaluates the CEL expressions of one webhook or policy for a request, within one cost limit. */
export class RequestEvaluator {
  readonly #inputs: UnstructuredObject;
  readonly #converted = new Map<object, unknown>();
  readonly #variables = new Map<string, unknown>();
  #cost = 0;

  /** `others` has the values that expressions can read besides those of the admission request. */
  constructor({ object, oldObject, ...request }: UnstructuredObject, others: object) {
    this.#inputs = { object, oldObject, request, ...others };
  }

  evaluate(expression: string): Promise<CelResult> {
    return inputQueue.call("webhooks", (): CelResult => {
      const program = compileCel(expression);
      if (typeof program === "string") return { kind: "unsupported", message: program, cost: 0 };
      if (this.#cost > MAX_OBJECT_RULE_COST)
        return { kind: "error", message: "the expressions exceed their cost limit", cost: 0 };
      const values: Record<string, unknown> = { variables: this.#variables };
      for (const [name, input] of Object.entries(this.#inputs))
        if (program.variables.has(name)) values[name] = toCelValue(input, {}, this.#converted);
      const result = evaluateCel(program, values);
      this.#cost += result.cost;
      return result;
    });
  }

  /** Adds a value to `variables`. If its expression fails, so does every one that reads it. */
  async defineVariable({ name, expression }: NamedExpression): Promise<void> {
    const result = await this.evaluate(expression);
    if (result.kind === "value") this.#variables.set(name, result.value);
  }

  /**
   * Returns whether all match conditions hold, or the error of one. A false condition wins over an
   * error, and one that the library cannot compile counts as true.
   */
  async matches(conditions: readonly NamedExpression[] = []): Promise<boolean | string> {
    let failure: string | undefined;
    for (const { name, expression } of conditions) {
      const result = await this.evaluate(expression);
      if (result.kind === "value" && result.value === false) return false;
      if (result.kind === "error") failure ??= `match condition "${name}": ${result.message}`;
    }
    return failure ?? true;
  }
}
