import { type CST, Lexer, type LineCounter, Parser } from "yaml";

/**
 * Maximum number of lexical tokens in YAML that an agent parses. Building the document cannot be
 * interrupted, and its time depends on the tokens. Ordinary YAML has one per three bytes.
 */
export const MAX_YAML_TOKENS = 100_000;

const TOKENS_PER_STEP = 256;

export function* exceedsYamlTokenLimit(text: string): Generator<void, boolean> {
  let tokens = 0;
  for (const _ of new Lexer().lex(text)) {
    if (++tokens > MAX_YAML_TOKENS) return true;
    if (tokens % TOKENS_PER_STEP === 0) yield;
  }
  return false;
}

/** Parses text into the syntax tree that a `Composer` takes, and records the line offsets. */
export function* parseYamlSyntax(text: string, lines: LineCounter): Generator<void, CST.Token[]> {
  const parser = new Parser(lines.addNewLine);
  const tree: CST.Token[] = [];
  let tokens = 0;
  lines.addNewLine(0);
  for (const token of new Lexer().lex(text)) {
    for (const node of parser.next(token)) tree.push(node);
    if (++tokens % TOKENS_PER_STEP === 0) yield;
  }
  return [...tree, ...parser.end()];
}

/**
 * Runs the YAML parser without stack traces. It creates an error for every bad token, and capturing
 * their stacks would take most of the time.
 */
export function parseWithoutStackTraces<T>(parse: () => T): T {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return parse();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
