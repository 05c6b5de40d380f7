/** A template that cannot be read or filled in. The message is Go's (text/template), since users know it. */
export class TemplateFault extends Error {
  override readonly name = "TemplateFault";
}

/** Where in its text a template is at fault: `name:line:column`, the column in bytes from 0. */
export function placeOf(name: string, text: string, at: number): string {
  const before = text.slice(0, at);
  const lineStart = before.lastIndexOf("\n") + 1;
  return `${name}:${before.split("\n").length}:${new TextEncoder().encode(before.slice(lineStart)).length}`;
}
