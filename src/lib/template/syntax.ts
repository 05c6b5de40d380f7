import { GO_UNESCAPES } from "../util/encoding/go-quote.ts";
import { fromTemplateBytes, toTemplateBytes } from "./bytes.ts";
import { formatTemplatePosition, TemplateError } from "./errors.ts";
import {
  type TemplateDelimiters,
  type TemplatePart,
  TemplateSyntaxError,
  type TemplateToken,
  tokenizeTemplate,
} from "./tokens.ts";
import { TemplateFloat } from "./values.ts";

export interface SourceSpan {
  /** Start offset in the template. Errors quote the text from here to `end`. */
  readonly at: number;
  readonly end: number;
  /**
   * The offset to report in error messages. For a chain of field accesses, this points inside the
   * chain rather than at its start, as in Go.
   */
  readonly errorAt: number;
}

type TemplateConstant = string | number | bigint | boolean | TemplateFloat | undefined;

/** An expression that yields a value. `path` lists the fields to access on it, in order. */
export type TemplateOperand = SourceSpan &
  (
    | { readonly kind: "constant"; readonly value: TemplateConstant }
    | { readonly kind: "dot"; readonly path: readonly string[] }
    | { readonly kind: "variable"; readonly name: string; readonly path: readonly string[] }
    | { readonly kind: "pipe"; readonly pipe: TemplatePipeline; readonly path: readonly string[] }
    | { readonly kind: "function"; readonly name: string }
  );
export type TemplateCommand = readonly TemplateOperand[];
/** A pipeline in which each command passes its result to the next. */
export interface TemplatePipeline {
  /** Variables that receive the result. A `range` can have two: key and value. */
  readonly variables: readonly string[];
  readonly declares: boolean;
  readonly commands: readonly TemplateCommand[];
}
export type TemplateNode =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "print"; readonly pipe: TemplatePipeline }
  | { readonly kind: "break" | "continue" }
  | TemplateCall
  | TemplateBranch;
/** Runs a named template, with the pipeline's result as its data. */
export interface TemplateCall extends SourceSpan {
  readonly kind: "template";
  readonly name: string;
  readonly pipe: TemplatePipeline;
}
export interface TemplateBranch {
  readonly kind: "if" | "with" | "range";
  readonly pipe: TemplatePipeline;
  readonly then: readonly TemplateNode[];
  readonly otherwise: readonly TemplateNode[];
}

export interface Template {
  readonly name: string;
  readonly text: string;
  readonly nodes: readonly TemplateNode[];
  /** The templates that `define` and `block` have named. */
  readonly definitions: ReadonlyMap<string, readonly TemplateNode[]>;
  /** Whether a field of nil is nil, as with Go's option `missingkey=zero`, and not an error. */
  readonly allowsNilData?: boolean;
  /** Whether a missing key of any map is an error, as with Go's option `missingkey=error`. */
  readonly requiresKeys?: boolean;
}

export const MAX_TEMPLATE_DEPTH = 100;

/** Parses a Go text/template. Throws `TemplateError`. */
export function parseTemplate(
  name: string,
  text: string,
  delimiters?: TemplateDelimiters,
): Template {
  try {
    return { name, text, ...parseTemplateTree(text, delimiters) };
  } catch (error) {
    if (!(error instanceof TemplateSyntaxError)) throw error;
    const [where] = formatTemplatePosition(name, text, error.at).split(/:\d+$/);
    throw new TemplateError(`template: ${where}: ${error.message}`, { cause: error });
  }
}

/**
 * Parses a template into its syntax tree. Throws `TemplateSyntaxError`, whose message has no
 * location.
 */
export function parseTemplateTree(
  text: string,
  delimiters?: TemplateDelimiters,
): Pick<Template, "nodes" | "definitions"> {
  const parser = new TemplateParser(tokenizeTemplate(text, delimiters), text.length);
  const { nodes, stopped } = parser.list(0);
  if (stopped !== undefined)
    throw new TemplateSyntaxError(`unexpected {{${stopped.word}}}`, stopped.at);
  return { nodes, definitions: parser.definitions };
}

/** Yields every operand of the nodes, including those in branches and parentheses. */
export function* listOperands(nodes: readonly TemplateNode[]): Generator<TemplateOperand> {
  for (const node of nodes) {
    if (!("pipe" in node)) continue;
    for (const operand of node.pipe.commands.flat()) {
      yield operand;
      if (operand.kind === "pipe") yield* listOperands([{ kind: "print", pipe: operand.pipe }]);
    }
    if ("otherwise" in node) yield* listOperands([...node.then, ...node.otherwise]);
  }
}

interface Terminator {
  readonly word: "end" | "else";
  readonly at: number;
  /** The tokens that follow `else`. */
  readonly rest: readonly TemplateToken[];
}

class TemplateParser {
  readonly definitions = new Map<string, readonly TemplateNode[]>();
  readonly #parts: readonly TemplatePart[];
  readonly #end: number;
  #next = 0;
  /** The number of `range` bodies around the current node, within its own template. */
  #loopDepth = 0;

  constructor(parts: readonly TemplatePart[], end: number) {
    this.#parts = parts;
    this.#end = end;
  }

  /** Parses nodes up to the next `end` or `else`, or the end of the input. */
  list(depth: number): {
    readonly nodes: readonly TemplateNode[];
    readonly stopped: Terminator | undefined;
  } {
    if (depth > MAX_TEMPLATE_DEPTH)
      throw new TemplateSyntaxError("exceeded maximum nesting depth", this.#end, "too-deep");
    const nodes: TemplateNode[] = [];
    for (;;) {
      const part = this.#parts[this.#next++];
      if (part === undefined) return { nodes, stopped: undefined };
      if (part.kind === "text") {
        nodes.push(part);
        continue;
      }
      const tokens = trimSpaces(part.tokens);
      const [first, ...rest] = tokens;
      const word = first?.kind === "name" ? first.text : "";
      if (word === "end" || word === "else")
        return { nodes, stopped: { word, at: part.at, rest: trimSpaces(rest) } };
      const place = { at: part.at, depth };
      if (word === "if" || word === "with" || word === "range")
        nodes.push(this.#branch(word, trimSpaces(rest), place));
      else if (word === "define" || word === "block" || word === "template")
        nodes.push(...this.#named(word, trimSpaces(rest), place));
      else if (word === "break" || word === "continue") {
        if (this.#loopDepth === 0)
          throw new TemplateSyntaxError(`{{${word}}} outside {{range}}`, part.at);
        nodes.push({ kind: word });
      } else nodes.push({ kind: "print", pipe: new PipelineParser(tokens, part.end - 2).parse() });
    }
  }

  /** Parses the definition of a named template, a call of one, or a `block`, which is both. */
  #named(
    word: "define" | "block" | "template",
    [label, ...tokens]: readonly TemplateToken[],
    { at, depth }: { readonly at: number; readonly depth: number },
  ): readonly TemplateCall[] {
    if (label?.kind !== "text") throw new TemplateSyntaxError(`missing name in ${word} clause`, at);
    const name = unquote(label.text);
    if (word !== "template") {
      const outerLoopDepth = this.#loopDepth;
      this.#loopDepth = 0;
      const nodes = this.#listToEnd(depth + 1);
      // As in Go, a blank definition does not replace an earlier one.
      const isBlank = nodes.every((node) => node.kind === "text" && node.text.trim() === "");
      if (!isBlank || !this.definitions.has(name)) this.definitions.set(name, nodes);
      this.#loopDepth = outerLoopDepth;
    }
    if (word === "define") return [];
    const pipe =
      tokens.length === 0
        ? { variables: [], declares: false, commands: [] }
        : new PipelineParser(tokens, at).parse();
    const end = label.at + label.text.length;
    return [{ kind: "template", name, pipe, at: label.at, end, errorAt: label.at }];
  }

  #branch(
    kind: "if" | "with" | "range",
    tokens: readonly TemplateToken[],
    { at, depth }: { readonly at: number; readonly depth: number },
  ): TemplateNode {
    const pipe = new PipelineParser(tokens, at).parse();
    if (kind === "range") this.#loopDepth++;
    const { nodes: then, stopped } = this.list(depth + 1);
    if (kind === "range") this.#loopDepth--;
    if (stopped === undefined) throw new TemplateSyntaxError("unexpected EOF", this.#end);
    if (stopped.word === "end") return { kind, pipe, then, otherwise: [] };
    const [again, ...rest] = stopped.rest;
    if (again?.text === "if" || again?.text === "with") {
      return {
        kind,
        pipe,
        then,
        otherwise: [
          this.#branch(again.text, trimSpaces(rest), { at: stopped.at, depth: depth + 1 }),
        ],
      };
    }
    return { kind, pipe, then, otherwise: this.#listToEnd(depth + 1) };
  }

  #listToEnd(depth: number): readonly TemplateNode[] {
    const last = this.list(depth);
    if (last.stopped?.word !== "end")
      throw new TemplateSyntaxError(
        last.stopped === undefined ? "unexpected EOF" : "expected end; found {{else}}",
        this.#end,
      );
    return last.nodes;
  }
}

function trimSpaces(tokens: readonly TemplateToken[]): readonly TemplateToken[] {
  const from = tokens[0]?.kind === "space" ? 1 : 0;
  return tokens.slice(
    from,
    tokens.length > from && tokens.at(-1)?.kind === "space" ? -1 : undefined,
  );
}

class PipelineParser {
  readonly #tokens: readonly TemplateToken[];
  readonly #end: number;
  #next = 0;

  constructor(tokens: readonly TemplateToken[], end: number) {
    this.#tokens = tokens;
    this.#end = end;
  }

  parse(): TemplatePipeline {
    const pipe = this.#pipe(0);
    const left = this.#tokens[this.#next];
    if (left !== undefined)
      throw new TemplateSyntaxError(`unexpected ${JSON.stringify(left.text)} in command`, left.at);
    return pipe;
  }

  #pipe(depth: number): TemplatePipeline {
    if (depth > MAX_TEMPLATE_DEPTH)
      throw new TemplateSyntaxError("exceeded maximum nesting depth", this.#end, "too-deep");
    const { variables, declares } = this.#variables();
    const commands: TemplateOperand[][] = [[]];
    for (;;) {
      this.#skipSpace();
      const token = this.#tokens[this.#next];
      if (token === undefined || (token.kind === "mark" && token.text === ")")) break;
      if (token.kind === "mark" && token.text === "|") {
        if (commands.at(-1)?.length === 0)
          throw new TemplateSyntaxError('unexpected "|" in command', token.at);
        this.#next++;
        commands.push([]);
      } else commands.at(-1)?.push(this.#operand(depth));
    }
    // Go accepts a trailing "|".
    if (commands.length > 1 && commands.at(-1)?.length === 0) commands.pop();
    if (commands.at(-1)?.length === 0)
      throw new TemplateSyntaxError("missing value for command", this.#end);
    return { variables, declares, commands };
  }

  #variables(): Pick<TemplatePipeline, "variables" | "declares"> {
    const begin = this.#next;
    const variables: string[] = [];
    for (;;) {
      this.#skipSpace();
      const variable = this.#tokens[this.#next];
      if (variable?.kind !== "variable") break;
      variables.push(variable.text);
      this.#next++;
      this.#skipSpace();
      const mark = this.#tokens[this.#next]?.text;
      this.#next++;
      if (mark === ":=" || mark === "=") return { variables, declares: mark === ":=" };
      if (mark !== ",") break;
    }
    this.#next = begin;
    return { variables: [], declares: false };
  }

  #operand(depth: number): TemplateOperand {
    const token = this.#tokens[this.#next++];
    if (token === undefined) throw new TemplateSyntaxError("missing value for command", this.#end);
    const { at, text } = token;
    const end = at + text.length;
    switch (token.kind) {
      case "text":
        return { kind: "constant", value: unquote(text), at, end, errorAt: at };
      case "character":
        return { kind: "constant", value: unquote(text).codePointAt(0) ?? 0, at, end, errorAt: at };
      case "number":
        return { kind: "constant", value: parseNumber(token), at, end, errorAt: at };
      case "name":
        if (text === "true" || text === "false")
          return { kind: "constant", value: text === "true", at, end, errorAt: at };
        if (text === "nil") return { kind: "constant", value: undefined, at, end, errorAt: at };
        return this.#function({ kind: "function", name: text, at, end, errorAt: at });
      case "dot":
        return { kind: "dot", path: [], at, end, errorAt: at };
      case "field":
        this.#next--;
        return { kind: "dot", ...this.#path(at, 1) };
      case "variable":
        return { kind: "variable", name: text, ...this.#path(at, 0, end) };
      case "mark":
        if (text !== "(")
          throw new TemplateSyntaxError(
            `unexpected ${JSON.stringify(text)} in ${text === ")" ? "input" : "operand"}`,
            at,
          );
        return this.#brackets(token, depth);
      default:
        throw new TemplateSyntaxError(`unexpected ${JSON.stringify(text)} in command`, at);
    }
  }

  /** Parses the fields after a function's name. `scratch.Get` means `(scratch).Get`. */
  #function(call: TemplateOperand): TemplateOperand {
    if (this.#tokens[this.#next]?.kind !== "field") return call;
    const pipe = { variables: [], declares: false, commands: [[call]] };
    return { kind: "pipe", pipe, ...this.#path(call.at, 0, call.end) };
  }

  #brackets({ at }: TemplateToken, depth: number): TemplateOperand {
    const pipe = this.#pipe(depth + 1);
    const close = this.#tokens[this.#next++];
    if (close?.text !== ")") throw new TemplateSyntaxError("unclosed left paren", this.#end);
    return { kind: "pipe", pipe, ...this.#path(at, 0, close.at + 1) };
  }

  /**
   * Parses a chain of field accesses, such as `.a.b`. `before` is the index of the field whose
   * position is used in error messages.
   */
  #path(at: number, before: number, from = at): SourceSpan & { readonly path: readonly string[] } {
    const path: string[] = [];
    let end = from;
    let reported = at;
    for (
      let token = this.#tokens[this.#next];
      token?.kind === "field";
      token = this.#tokens[this.#next]
    ) {
      path.push(token.text.slice(1));
      if (path.length === before + 1) reported = token.at;
      end = token.at + token.text.length;
      this.#next++;
    }
    return { path, at, end, errorAt: reported };
  }

  #skipSpace(): void {
    if (this.#tokens[this.#next]?.kind === "space") this.#next++;
  }
}

function parseNumber({ text, at }: TemplateToken): TemplateConstant {
  const digits = text.replace(/^[-+]|_/g, "");
  const isNegative = text.startsWith("-");
  if (!/^0x/i.test(digits) && /[.e]/i.test(digits))
    return new TemplateFloat(isNegative ? -Number(digits) : Number(digits));
  // A leading zero marks an octal number.
  const literal = digits.replace(/^0(?=\d)/, "0o");
  if (!(Number(literal) <= 2 ** 64))
    throw new TemplateSyntaxError(`illegal number syntax: ${JSON.stringify(text)}`, at);
  const value = isNegative ? -BigInt(literal) : BigInt(literal);
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** Decodes a Go string or character literal. */
function unquote(quoted: string): string {
  const body = quoted.slice(1, -1);
  if (quoted.startsWith("`") || !body.includes("\\")) return body;
  const text = body.replace(
    /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-7]{3})|(.))/gs,
    (_, x?: string, u?: string, U?: string, octal?: string, char = "") => {
      const codePoint = u ?? U;
      if (codePoint !== undefined) return String.fromCodePoint(Number.parseInt(codePoint, 16));
      const byte = x ?? octal;
      if (byte === undefined) return GO_UNESCAPES[char] ?? char;
      return fromTemplateBytes(Buffer.of(Number.parseInt(byte, x === undefined ? 8 : 16)));
    },
  );
  // Several escaped bytes can form one character.
  return fromTemplateBytes(toTemplateBytes(text));
}
