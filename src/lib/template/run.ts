import { unreachable } from "../util/assert.ts";
import { STEP_COST, TemplateBudget } from "./budget.ts";
import { placeOf, TemplateFault } from "./fault.ts";
import { BUILT_IN, typeName } from "./functions.ts";
import type { Branch, Command, Node, Operand, Pipe, Template } from "./syntax.ts";
import { isList, isMap, isStruct, isTrue, printed, type TemplateFunction, type TemplateValue } from "./values.ts";

/** What is wrong with a value, and which operand asked for it. */
class ValueFault extends Error {
  readonly operand: Operand;
  constructor(message: string, operand: Operand) {
    super(message);
    this.operand = operand;
  }
}

/** Fills a template in. A missing key of a map is an error. Throws `TemplateFault` with Go's text, or when `budget` is exhausted. */
export function fillTemplate(
  template: Template,
  data: TemplateValue,
  functions: ReadonlyMap<string, TemplateFunction> = new Map(),
  budget = new TemplateBudget(),
): string {
  const { name, text, nodes } = template;
  try {
    return new Filling(text, functions, data, budget).list(nodes, data);
  } catch (error) {
    if (!(error instanceof ValueFault)) throw error;
    const { at, end, told } = error.operand;
    const where = `template: ${placeOf(name, text, told)}: executing ${JSON.stringify(name)} at <${text.slice(at, end)}>`;
    throw new TemplateFault(`${where}: ${error.message}`, { cause: error });
  }
}

class Filling {
  readonly #text: string;
  readonly #budget: TemplateBudget;
  readonly #functions: ReadonlyMap<string, TemplateFunction>;
  /** Innermost last. */
  readonly #variables: [name: string, value: TemplateValue][];

  constructor(text: string, functions: ReadonlyMap<string, TemplateFunction>, data: TemplateValue, budget: TemplateBudget) {
    this.#budget = budget;
    this.#text = text;
    this.#functions = functions;
    this.#variables = [["$", data]];
  }

  list(nodes: readonly Node[], dot: TemplateValue): string {
    this.#budget.spend(STEP_COST * (nodes.length + 1));
    return nodes.map((node) => this.#node(node, dot)).join("");
  }

  #charged<T extends TemplateValue>(value: T): T {
    this.#budget.spend(typeof value === "string" ? value.length : 1);
    return value;
  }

  #node(node: Node, dot: TemplateValue): string {
    switch (node.kind) {
      case "text":
        return this.#charged(node.text);
      case "print": {
        const value = this.#pipe(node.pipe, dot);
        return node.pipe.variables.length === 0 ? this.#charged(printed(value)) : "";
      }
      case "if":
      case "with": {
        const scope = this.#variables.length;
        const value = this.#pipe(node.pipe, dot);
        const text = isTrue(value) ? this.list(node.then, node.kind === "with" ? value : dot) : this.list(node.otherwise, dot);
        this.#variables.length = scope;
        return text;
      }
      case "range":
        return this.#range(node, dot);
      default:
        return unreachable(node);
    }
  }

  #range({ pipe, then, otherwise }: Branch, dot: TemplateValue): string {
    const scope = this.#variables.length;
    const value = this.#commands(pipe, dot);
    const entries = entriesOf(value);
    if (entries === undefined) throw new ValueFault(`range can't iterate over ${printed(value)}`, firstOf(pipe));
    const [first, second] = pipe.variables;
    const texts = entries.map(([key, one]) => {
      this.#variables.length = scope;
      if (second !== undefined && first !== undefined) this.#variables.push([first, key], [second, one]);
      else if (first !== undefined) this.#variables.push([first, one]);
      return this.list(then, one);
    });
    this.#variables.length = scope;
    return texts.length === 0 ? this.list(otherwise, dot) : texts.join("");
  }

  #pipe(pipe: Pipe, dot: TemplateValue): TemplateValue {
    const value = this.#commands(pipe, dot);
    for (const name of pipe.variables) {
      const known = this.#variables.findLast(([one]) => one === name);
      if (pipe.declares) this.#variables.push([name, value]);
      else if (known === undefined) throw new ValueFault(`undefined variable ${JSON.stringify(name)}`, firstOf(pipe));
      else known[1] = value;
    }
    return value;
  }

  #commands({ commands }: Pipe, dot: TemplateValue): TemplateValue {
    let value: TemplateValue;
    commands.forEach((command, place) => {
      value = this.#command(command, { dot, piped: place === 0 ? [] : [value] });
    });
    return value;
  }

  /** The result of the command before it is the last argument. */
  #command([head, ...given]: Command, { dot, piped }: { readonly dot: TemplateValue; readonly piped: readonly TemplateValue[] }): TemplateValue {
    if (head === undefined) return undefined;
    if (head.kind !== "function") {
      if (given.length + piped.length > 0) throw new ValueFault(`can't give argument to non-function ${this.#text.slice(head.at, head.end)}`, head);
      return this.#operand(head, dot);
    }
    const call = this.#functions.get(head.name) ?? BUILT_IN.get(head.name);
    if (call === undefined) throw new ValueFault(`${JSON.stringify(head.name)} is not a defined function`, head);
    const args = [...given.map((operand) => this.#charged(this.#operand(operand, dot))), ...piped];
    try {
      return this.#charged(call(...args));
    } catch (error) {
      if (error instanceof ValueFault || !(error instanceof Error)) throw error;
      throw new ValueFault(`error calling ${head.name}: ${error.message}`, head);
    }
  }

  #operand(operand: Operand, dot: TemplateValue): TemplateValue {
    switch (operand.kind) {
      case "constant":
        return operand.value;
      case "dot":
        return taken(dot, operand.path, operand);
      case "variable": {
        const known = this.#variables.findLast(([name]) => name === operand.name);
        if (known === undefined) throw new ValueFault(`undefined variable ${JSON.stringify(operand.name)}`, operand);
        return taken(known[1], operand.path, operand);
      }
      case "pipe":
        return taken(this.#pipe(operand.pipe, dot), operand.path, operand);
      case "function":
        return this.#command([operand], { dot, piped: [] });
      default:
        return unreachable(operand);
    }
  }
}

function taken(from: TemplateValue, path: readonly string[], operand: Operand): TemplateValue {
  let value = from;
  for (const name of path) {
    if (isMap(value)) {
      if (!value.has(name)) throw new ValueFault(`map has no entry for key ${JSON.stringify(name)}`, operand);
      value = value.get(name);
    } else if (isStruct(value) && Object.hasOwn(value, name)) {
      value = value[name];
    } else {
      throw new ValueFault(
        value === undefined ? `nil data; no entry for key ${JSON.stringify(name)}` : `can't evaluate field ${name} in type ${typeName(value)}`,
        operand,
      );
    }
  }
  return value;
}

function entriesOf(value: TemplateValue): readonly (readonly [TemplateValue, TemplateValue])[] | undefined {
  if (value === undefined) return [];
  if (isList(value)) return value.map((one, place) => [place, one]);
  if (!isMap(value)) return undefined;
  return [...value].sort(([one], [other]) => (one < other ? -1 : 1));
}

function firstOf({ commands }: Pipe): Operand {
  return commands[0]?.[0] ?? { kind: "constant", value: undefined, at: 0, end: 0, told: 0 };
}
