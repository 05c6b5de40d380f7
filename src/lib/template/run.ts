import { assertNever } from "../util/assert.ts";
import { TEMPLATE_STEP_COST, TemplateBudget } from "./budget.ts";
import { formatTemplatePosition, TemplateError } from "./errors.ts";
import { formatTemplateValue } from "./format.ts";
import { BUILT_IN_FUNCTIONS } from "./functions.ts";
import {
  MAX_TEMPLATE_DEPTH,
  type SourceSpan,
  type Template,
  type TemplateBranch,
  type TemplateCall,
  type TemplateCommand,
  type TemplateNode,
  type TemplateOperand,
  type TemplatePipeline,
} from "./syntax.ts";
import {
  getGoTypeName,
  getSortedEntries,
  isNil,
  isTemplateInteger,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  isTruthy,
  METHODS,
  type TemplateFunction,
  type TemplateValue,
  ZeroValueMap,
} from "./values.ts";

/** An evaluation error and the operand that caused it. */
class EvaluationError extends Error {
  readonly operand: SourceSpan;
  constructor(message: string, operand: SourceSpan) {
    super(message);
    this.operand = operand;
  }
}

type Variable = [name: string, value: TemplateValue];
const NO_ARGUMENTS: readonly TemplateValue[] = [];

/**
 * Executes a template. Throws `TemplateError` with Go's message, or when `budget` is exhausted. The
 * evaluator's own messages name types, and never quote the data.
 */
export function executeTemplate(
  template: Template,
  data: TemplateValue,
  functions: ReadonlyMap<string, TemplateFunction> = new Map(),
  budget = new TemplateBudget(),
): string {
  const { name, text, nodes } = template;
  try {
    return new TemplateEvaluator(template, functions, data, budget).list(nodes, data);
  } catch (error) {
    // A value that contains itself overflows the stack when it is printed.
    if (error instanceof RangeError)
      throw new TemplateError(`template: ${name}: ${error.message}`, { cause: error });
    if (!(error instanceof EvaluationError)) throw error;
    const { at, end, errorAt } = error.operand;
    const where = `template: ${formatTemplatePosition(name, text, errorAt)}: executing ${JSON.stringify(name)} at <${text.slice(at, end)}>`;
    throw new TemplateError(`${where}: ${error.message}`, { cause: error });
  }
}

class TemplateEvaluator {
  readonly #template: Template;
  readonly #budget: TemplateBudget;
  readonly #functions: ReadonlyMap<string, TemplateFunction>;
  /** Variables in scope, innermost last. */
  #variables: Variable[];
  /** The statement that is leaving the body of the innermost `range`. */
  #jump: "break" | "continue" | undefined;
  #callDepth = 0;

  constructor(
    template: Template,
    functions: ReadonlyMap<string, TemplateFunction>,
    data: TemplateValue,
    budget: TemplateBudget,
  ) {
    this.#budget = budget;
    this.#template = template;
    this.#functions = functions;
    this.#variables = [["$", data]];
  }

  list(nodes: readonly TemplateNode[], dot: TemplateValue): string {
    this.#budget.spend(TEMPLATE_STEP_COST * (nodes.length + 1));
    let text = "";
    for (const node of nodes) {
      text += this.#node(node, dot);
      if (this.#jump !== undefined) break;
    }
    return text;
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
        if (node.pipe.variables.length > 0) return "";
        return this.#charge(formatResult(value, node.pipe));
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
      case "break":
      case "continue":
        this.#jump = node.kind;
        return "";
      case "template":
        return this.#callTemplate(node, dot);
      default:
        return assertNever(node);
    }
  }

  #callTemplate(call: TemplateCall, dot: TemplateValue): string {
    const nodes = this.#template.definitions.get(call.name);
    if (nodes === undefined)
      throw new EvaluationError(`template ${JSON.stringify(call.name)} not defined`, call);
    if (this.#callDepth >= MAX_TEMPLATE_DEPTH)
      throw new EvaluationError(`exceeded maximum template depth (${MAX_TEMPLATE_DEPTH})`, call);
    const data = this.#pipe(call.pipe, dot);
    const outerVariables = this.#variables;
    this.#variables = [["$", data]];
    this.#callDepth++;
    const text = this.list(nodes, data);
    this.#callDepth--;
    this.#variables = outerVariables;
    return text;
  }

  #range({ pipe, then, otherwise }: TemplateBranch, dot: TemplateValue): string {
    const scope = this.#variables.length;
    const value = this.#pipe(pipe, dot);
    const bodyScope = this.#variables.length;
    const [first, second] = pipe.variables.map((name) => this.#findVariable(name, pipe));
    let text: string | undefined;
    for (const [key, item] of listRangeEntries(value, pipe)) {
      if (first !== undefined) first[1] = second === undefined ? item : key;
      if (second !== undefined) second[1] = item;
      text = (text ?? "") + this.list(then, item);
      this.#variables.length = bodyScope;
      const jump = this.#jump;
      this.#jump = undefined;
      if (jump === "break") break;
    }
    text ??= this.list(otherwise, dot);
    this.#variables.length = scope;
    return text;
  }

  #pipe(pipe: TemplatePipeline, dot: TemplateValue): TemplateValue {
    let piped = NO_ARGUMENTS;
    for (const command of pipe.commands) piped = [this.#command(command, dot, piped)];
    const [value] = piped;
    for (const name of pipe.variables) {
      if (pipe.declares) this.#variables.push([name, value]);
      else this.#findVariable(name, pipe)[1] = value;
    }
    return value;
  }

  #findVariable(name: string, user: TemplatePipeline | TemplateOperand): Variable {
    const variable = this.#variables.findLast(([known]) => known === name);
    if (variable !== undefined) return variable;
    const operand = "commands" in user ? getFirstOperand(user) : user;
    throw new EvaluationError(`undefined variable ${JSON.stringify(name)}`, operand);
  }

  /** Evaluates one command. The previous command's result is passed as the last argument. */
  #command(
    [head, ...operands]: TemplateCommand,
    dot: TemplateValue,
    piped: readonly TemplateValue[],
  ): TemplateValue {
    if (head === undefined) return undefined;
    const name = head.kind === "function" ? head.name : "";
    const args: TemplateValue[] = [];
    for (const operand of operands) {
      const value = this.#charge(this.#operand(operand, dot, NO_ARGUMENTS));
      if (name === "and" && !isTruthy(value)) return value;
      if (name === "or" && isTruthy(value)) return value;
      args.push(value);
    }
    args.push(...piped);
    return this.#operand(head, dot, args);
  }

  #operand(
    operand: TemplateOperand,
    dot: TemplateValue,
    args: readonly TemplateValue[],
  ): TemplateValue {
    switch (operand.kind) {
      case "constant":
        this.#refuseArguments(operand, args);
        return operand.value;
      case "dot":
        return this.#resolvePath(dot, operand, args);
      case "variable":
        return this.#resolvePath(this.#findVariable(operand.name, operand)[1], operand, args);
      case "pipe":
        return this.#resolvePath(this.#pipe(operand.pipe, dot), operand, args);
      case "function": {
        const { name } = operand;
        const run = this.#functions.get(name) ?? BUILT_IN_FUNCTIONS.get(name);
        if (run === undefined)
          throw new EvaluationError(`${JSON.stringify(name)} is not a defined function`, operand);
        return this.#call(name, operand, () => run(...args));
      }
      default:
        return assertNever(operand);
    }
  }

  #call(name: string, operand: SourceSpan, run: () => TemplateValue): TemplateValue {
    try {
      return this.#charge(run());
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      throw new EvaluationError(`error calling ${name}: ${error.message}`, operand);
    }
  }

  /** Follows a chain of fields and methods. Only a method at its end takes the arguments. */
  #resolvePath(
    from: TemplateValue,
    operand: SourceSpan & { readonly path: readonly string[] },
    args: readonly TemplateValue[],
  ): TemplateValue {
    const { path } = operand;
    if (from === undefined && path.length > 0 && this.#template.allowsNilData) return undefined;
    let value = from;
    for (const [at, name] of path.entries()) {
      const method = findMethod(value, name);
      if (method === undefined) value = getField(value, name, operand, this.#template);
      else if (at < path.length - 1) value = this.#call(name, operand, method);
      else return this.#call(name, operand, () => method(...args));
    }
    this.#refuseArguments(operand, args);
    return value;
  }

  #refuseArguments(operand: SourceSpan, args: readonly TemplateValue[]): void {
    if (args.length === 0) return;
    const text = this.#template.text.slice(operand.at, operand.end);
    throw new EvaluationError(`can't give argument to non-function ${text}`, operand);
  }
}

function formatResult(value: TemplateValue, pipe: TemplatePipeline): string {
  try {
    return value === undefined ? "<no value>" : formatTemplateValue(value);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    throw new EvaluationError(error.message, getFirstOperand(pipe));
  }
}

/** Lists can have methods too, like Go's named slice types. */
function findMethod(value: TemplateValue, name: string): TemplateFunction | undefined {
  const hasMethods = typeof value === "object" && value !== null && METHODS in value;
  return hasMethods ? value[METHODS]?.get(name) : undefined;
}

function getField(
  value: TemplateValue,
  name: string,
  operand: SourceSpan,
  { requiresKeys }: Template,
): TemplateValue {
  if (isTemplateMap(value)) {
    if (value.has(name)) return value.get(name);
    if (value instanceof ZeroValueMap && !requiresKeys) return value.zero;
    throw new EvaluationError(`map has no entry for key ${JSON.stringify(name)}`, operand);
  }
  if (isTemplateStruct(value) && Object.hasOwn(value, name)) return value[name];
  throw new EvaluationError(
    isNil(value)
      ? `nil data; no entry for key ${JSON.stringify(name)}`
      : `can't evaluate field ${name} in type ${getGoTypeName(value)}`,
    operand,
  );
}

function* listRangeEntries(
  value: TemplateValue,
  pipe: TemplatePipeline,
): Generator<readonly [TemplateValue, TemplateValue]> {
  if (isTemplateList(value)) yield* value.entries();
  else if (isTemplateMap(value)) yield* getSortedEntries(value);
  else if (isTemplateInteger(value)) for (let at = 0; at < value; at++) yield [at, at];
  else if (!isNil(value))
    throw new EvaluationError(
      `range can't iterate over a value of type ${getGoTypeName(value)}`,
      getFirstOperand(pipe),
    );
}

function getFirstOperand({ commands }: TemplatePipeline): SourceSpan {
  return commands[0]?.[0] ?? { at: 0, end: 0, errorAt: 0 };
}
