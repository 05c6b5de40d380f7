/**
 * A template failed to parse or execute. The message matches Go's text/template, which users are
 * familiar with.
 */
export class TemplateError extends Error {
  override readonly name = "TemplateError";
}

/** Formats an offset as `name:line:column`, where the column is a zero-based byte offset. */
export function formatTemplatePosition(name: string, text: string, at: number): string {
  const before = text.slice(0, at);
  const lineStart = before.lastIndexOf("\n") + 1;
  return `${name}:${before.split("\n").length}:${new TextEncoder().encode(before.slice(lineStart)).length}`;
}
