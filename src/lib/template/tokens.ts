/** A token within an action, and its offset in the template. */
export interface TemplateToken {
  readonly kind:
    | "text"
    | "character"
    | "number"
    | "name"
    | "variable"
    | "field"
    | "dot"
    | "mark"
    | "space";
  readonly text: string;
  readonly at: number;
}

export type TemplatePart =
  | { readonly kind: "text"; readonly text: string }
  | {
      readonly kind: "action";
      readonly tokens: readonly TemplateToken[];
      readonly at: number;
      readonly end: number;
    };

/** A template syntax error and its offset. */
export class TemplateSyntaxError extends Error {
  readonly at: number;
  readonly code: "invalid" | "too-deep" | "unterminated-string";
  constructor(message: string, at: number, code: TemplateSyntaxError["code"] = "invalid") {
    super(message);
    this.at = at;
    this.code = code;
  }
}

/** The strings that open and close an action. */
export interface TemplateDelimiters {
  readonly left: string;
  readonly right: string;
}

export const DEFAULT_DELIMITERS: TemplateDelimiters = { left: "{{", right: "}}" };

const TOKEN_PATTERNS: readonly (readonly [TemplateToken["kind"], RegExp])[] = [
  ["space", /[ \t\r\n]+/y],
  ["text", /"(?:\\.|[^"\\\n])*"|`[^`]*`/y],
  ["character", /'(?:\\.|[^'\\\n])+'/y],
  [
    "number",
    /[+-]?(?:0[xX][0-9a-fA-F_]+|0[oO][0-7_]+|0[bB][01_]+|(?:\d[\d_]*(?:\.[\d_]*)?|\.\d[\d_]*)(?:[eE][+-]?\d+)?)/y,
  ],
  ["field", /\.[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ["dot", /\./y],
  ["variable", /\$[\p{L}\p{Nd}_]*/uy],
  ["name", /[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ["mark", /:=|=|[|(),]/y],
];

/**
 * Splits a template into text and actions. Trims whitespace next to `{{-` and `-}}`, and drops
 * comments.
 */
export function tokenizeTemplate(
  text: string,
  { left, right } = DEFAULT_DELIMITERS,
): readonly TemplatePart[] {
  const parts: TemplatePart[] = [];
  let at = 0;
  let trim = false;
  for (;;) {
    const open = text.indexOf(left, at);
    const inside = open + left.length;
    const trimsBefore = open >= 0 && /^-[ \t\r\n]/.test(text.slice(inside, inside + 2));
    let plain = text.slice(at, open < 0 ? undefined : open);
    if (trim) plain = plain.replace(/^[ \t\r\n]+/, "");
    if (trimsBefore) plain = plain.replace(/(?<![ \t\r\n])[ \t\r\n]+$/, "");
    if (plain !== "") parts.push({ kind: "text", text: plain });
    if (open < 0) return parts;
    const from = inside + (trimsBefore ? 1 : 0);
    const comment = /^[ \t\r\n]*\/\*[\s\S]*?\*\/([ \t\r\n]-)?[ \t\r\n]*/.exec(text.slice(from));
    if (comment !== null && text.startsWith(right, from + comment[0].length)) {
      at = from + comment[0].length + right.length;
      trim = comment[1] !== undefined;
      continue;
    }
    const action = scanAction(text, from, right);
    parts.push({ kind: "action", tokens: action.tokens, at: open, end: action.end });
    at = action.end;
    trim = action.trims;
  }
}

function scanAction(
  text: string,
  from: number,
  right: string,
): { readonly tokens: readonly TemplateToken[]; readonly end: number; readonly trims: boolean } {
  const tokens: TemplateToken[] = [];
  for (let at = from; ; ) {
    if (text.startsWith(right, at)) return { tokens, end: at + right.length, trims: false };
    if (at >= text.length) throw new TemplateSyntaxError("unclosed action", at);
    const token = scanToken(text, at);
    at += token.text.length;
    if (token.kind === "space" && text.startsWith(`-${right}`, at))
      return { tokens, end: at + 1 + right.length, trims: true };
    tokens.push(token);
  }
}

function scanToken(text: string, at: number): TemplateToken {
  for (const [kind, pattern] of TOKEN_PATTERNS) {
    pattern.lastIndex = at;
    const found = pattern.exec(text);
    if (found !== null) return { kind, text: found[0], at };
  }
  if (text[at] === '"' || text[at] === "`")
    throw new TemplateSyntaxError(
      `unterminated ${text[at] === '"' ? "" : "raw "}quoted string`,
      at,
      "unterminated-string",
    );
  const [character = ""] = text.slice(at, at + 2);
  throw new TemplateSyntaxError(`unexpected ${JSON.stringify(character)} in command`, at);
}
