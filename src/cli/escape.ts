// Text from the cluster, such as labels and health check output, is escaped so that it cannot
// inject terminal control sequences.
import type { Terminal } from "./command.ts";

const CONTROL = /\p{Cc}/gu;
const CONTROL_EXCEPT_LAYOUT = /(?![\t\n]|\r\n)\p{Cc}/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Escapes every control character, so that the text stays on one line. */
export function escapeToSingleLine(text: string): string {
  return text.replace(CONTROL, escapeCharacter);
}

/** Escapes every control character except tabs and line breaks. */
export function escapeControlCharacters(text: string): string {
  return text.replace(CONTROL_EXCEPT_LAYOUT, escapeCharacter);
}

/**
 * Wraps a terminal so that it applies `escapeControlCharacters` to text. Bytes are written
 * unchanged.
 */
export function withEscapedOutput(terminal: Terminal): Terminal {
  return {
    env: terminal.env,
    isOutputTty: terminal.isOutputTty === true,
    input: () => terminal.input(),
    onInterrupt: (run) => terminal.onInterrupt(run),
    write: (output) =>
      terminal.write(typeof output === "string" ? escapeControlCharacters(output) : output),
    print: (line) => terminal.print(escapeControlCharacters(line)),
    error: (line) => terminal.error(escapeControlCharacters(line)),
  };
}

/** Escapes a character using JSON notation, so that JSON output stays valid. */
function escapeCharacter(character: string): string {
  return SHORT_ESCAPES[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
