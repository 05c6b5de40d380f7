import { assertNever } from "../util/assert.ts";
import { TEMPLATE_STEP_COST, TemplateBudget } from "./budget.ts";
import { formatTemplatePosition, TemplateError } from "./errors.ts";
import { BUILT_IN_FUNCTIONS, getGoTypeName } from "./functions.ts";
import type {
  Template,
  TemplateBranch,
  TemplateCommand,
  TemplateNode,
  TemplateOperand,
  TemplatePipeline,
} from "./syntax.ts";
import {
  formatTemplateValue,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  isTruthy,
  type TemplateFunction,
  type TemplateValue,
} from "./values.ts";

/** An evaluation error and the operand that caused it. */
class EvaluationError extends Error {
  readonly operand: TemplateOperand;
  constructor(message: string, operand: TemplateOperand) {
    super(message);
    this.operand = operand;
  }
}

/**
 * Executes a template. A missing map key is an error. Throws `TemplateError` with Go's message, or
 * when `budget` is exhausted.
 */
export function executeTemplate(
  template: Template,
  data: TemplateValue,
  functions: ReadonlyMap<string, TemplateFunction> = new Map(),
  budget = new TemplateBudget(),
): string {
  const { name, text, nodes } = template;
  try {
    return new TemplateEvaluator(text, functions, data, budget).list(nodes, data);
  } catch (error) {
    if (!(error instanceof EvaluationError)) throw error;
    const { at, end, errorAt } = error.operand;
    const where = `template: ${formatTemplatePosition(name, text, errorAt)}: executing ${JSON.stringify(name)} at <${text.slice(at, end)}>`;
    throw new TemplateError(`${where}: ${error.message}`, { cause: error });
  }
}

class TemplateEvaluator {
  readonly #text: string;
  readonly #budget: TemplateBudget;
  readonly #functions: ReadonlyMap<string, TemplateFunction>;
  /** Variables in scope, innermost last. */
  readonly #variables: [name: string, value: TemplateValue][];

  constructor(
    text: string,
    functions: ReadonlyMap<string, TemplateFunction>,
    data: TemplateValue,
    budget: TemplateBudget,
  ) {
    this.#budget = budget;
    this.#text = text;
    this.#functions = functions;
    this.#variables = [["$", data]];
  }

  list(nodes: readonly TemplateNode[], dot: TemplateValue): string {
    this.#budget.spend(TEMPLATE_STEP_COST * (nodes.length + 1));
    return nodes.map((node) => this.#node(node, dot)).join("");
  }

  #charge<T extends TemplateValue>(value: T): T {
    this.#budget.spend(typeof value === "string" ? value.length : 1);
    return value;
  }

  #node(node: TemplateNode, dot: TemplateValue): string {
    switch (node.kind) {
      case "text":
        return this.#charge(node.text);
      case "print": {
        const value = this.#pipe(node.pipe, dot);
        return node.pipe.variables.length === 0 ? this.#charge(formatTemplateValue(value)) : "";
      }
      case "if":
      case "with": {
        const scope = this.#variables.length;
        const value = this.#pipe(node.pipe, dot);
        const text = isTruthy(value)
          ? this.list(node.then, node.kind === "with" ? value : dot)
          : this.list(node.otherwise, dot);
        this.#variables.length = scope;
        return text;
      }
      case "range":
        return this.#range(node, dot);
      default:
        return assertNever(node);
    }
  }

  #range({ pipe, then, otherwise }: TemplateBranch, dot: TemplateValue): string {
    const scope = this.#variables.length;
    const value = this.#commands(pipe, dot);
    const entries = getRangeEntries(value);
    if (entries === undefined)
      throw new EvaluationError(
        `range can't iterate over ${formatTemplateValue(value)}`,
        getFirstOperand(pipe),
      );
    const [first, second] = pipe.variables;
    const texts = entries.map(([key, one]) => {
      this.#variables.length = scope;
      if (second !== undefined && first !== undefined)
        this.#variables.push([first, key], [second, one]);
      else if (first !== undefined) this.#variables.push([first, one]);
      return this.list(then, one);
    });
    this.#variables.length = scope;
    return texts.length === 0 ? this.list(otherwise, dot) : texts.join("");
  }

  #pipe(pipe: TemplatePipeline, dot: TemplateValue): TemplateValue {
    const value = this.#commands(pipe, dot);
    for (const name of pipe.variables) {
      const known = this.#variables.findLast(([one]) => one === name);
      if (pipe.declares) this.#variables.push([name, value]);
      else if (known === undefined)
        throw new EvaluationError(
          `undefined variable ${JSON.stringify(name)}`,
          getFirstOperand(pipe),
        );
      else known[1] = value;
    }
    return value;
  }

  #commands({ commands }: TemplatePipeline, dot: TemplateValue): TemplateValue {
    let value: TemplateValue;
    commands.forEach((command, index) => {
      value = this.#command(command, { dot, piped: index === 0 ? [] : [value] });
    });
    return value;
  }

  /** Evaluates one command. The previous command's result is passed as the last argument. */
  #command(
    [head, ...operands]: TemplateCommand,
    { dot, piped }: { readonly dot: TemplateValue; readonly piped: readonly TemplateValue[] },
  ): TemplateValue {
    if (head === undefined) return undefined;
    if (head.kind !== "function") {
      if (operands.length + piped.length > 0)
        throw new EvaluationError(
          `can't give argument to non-function ${this.#text.slice(head.at, head.end)}`,
          head,
        );
      return this.#operand(head, dot);
    }
    const call = this.#functions.get(head.name) ?? BUILT_IN_FUNCTIONS.get(head.name);
    if (call === undefined)
      throw new EvaluationError(`${JSON.stringify(head.name)} is not a defined function`, head);
    const args = [
      ...operands.map((operand) => this.#charge(this.#operand(operand, dot))),
      ...piped,
    ];
    try {
      return this.#charge(call(...args));
    } catch (error) {
      if (error instanceof EvaluationError || !(error instanceof Error)) throw error;
      throw new EvaluationError(`error calling ${head.name}: ${error.message}`, head);
    }
  }

  #operand(operand: TemplateOperand, dot: TemplateValue): TemplateValue {
    switch (operand.kind) {
      case "constant":
        return operand.value;
      case "dot":
        return resolveFields(dot, operand.path, operand);
      case "variable": {
        const known = this.#variables.findLast(([name]) => name === operand.name);
        if (known === undefined)
          throw new EvaluationError(`undefined variable ${JSON.stringify(operand.name)}`, operand);
        return resolveFields(known[1], operand.path, operand);
      }
      case "pipe":
        return resolveFields(this.#pipe(operand.pipe, dot), operand.path, operand);
      case "function":
        return this.#command([operand], { dot, piped: [] });
      default:
        return assertNever(operand);
    }
  }
}

function resolveFields(
  from: TemplateValue,
  path: readonly string[],
  operand: TemplateOperand,
): TemplateValue {
  let value = from;
  for (const name of path) {
    if (isTemplateMap(value)) {
      if (!value.has(name))
        throw new EvaluationError(`map has no entry for key ${JSON.stringify(name)}`, operand);
      value = value.get(name);
    } else if (isTemplateStruct(value) && Object.hasOwn(value, name)) {
      value = value[name];
    } else {
      throw new EvaluationError(
        value === undefined
          ? `nil data; no entry for key ${JSON.stringify(name)}`
          : `can't evaluate field ${name} in type ${getGoTypeName(value)}`,
        operand,
      );
    }
  }
  return value;
}

function getRangeEntries(
  value: TemplateValue,
): readonly (readonly [TemplateValue, TemplateValue])[] | undefined {
  if (value === undefined) return [];
  if (isTemplateList(value)) return value.map((one, index) => [index, one]);
  if (!isTemplateMap(value)) return undefined;
  return [...value].sort(([one], [other]) => (one < other ? -1 : 1));
}

function getFirstOperand({ commands }: TemplatePipeline): TemplateOperand {
  return commands[0]?.[0] ?? { kind: "constant", value: undefined, at: 0, end: 0, errorAt: 0 };
}
