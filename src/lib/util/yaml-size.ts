import { Lexer } from "yaml";

/**
 * Maximum number of lexical tokens in YAML that an agent parses. Parsing cannot be interrupted, and
 * its time depends on the tokens rather than the bytes. Ordinary YAML has one per three bytes.
 */
export const MAX_YAML_TOKENS = 100_000;

export function exceedsYamlTokenLimit(text: string): boolean {
  let tokens = 0;
  for (const _ of new Lexer().lex(text)) if (++tokens > MAX_YAML_TOKENS) return true;
  return false;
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
