import { COMPOSED_SENTENCES, RECOGNIZED_SENTENCES } from "./sentences.ts";

const SENTENCES = { ...COMPOSED_SENTENCES, ...RECOGNIZED_SENTENCES };
export type SentenceCode = keyof typeof SENTENCES;
type Params = Readonly<Record<string, string | number | Explanation>>;

/** One of Kvorum's own sentences, as a code with parameters, so that a client can translate it. */
export interface Explanation {
  /** `list` joins `Parts`. `text` has no translation, such as the error of another program. */
  readonly Code: SentenceCode | "list" | "text";
  readonly Params?: Params;
  readonly Parts?: readonly Explanation[];
  /** The whole explanation in English. */
  readonly Text: string;
}

const PLACEHOLDER = /\{(\w+)\}/g;
const LIST_SEPARATOR = "; ";
/** In recognized sentences, these parameters hold another sentence. */
const NESTED_PARAMS: ReadonlySet<string> = new Set(["reason", "cause", "what", "names"]);
/** In recognized sentences, these parameters hold any text. All others hold one word. */
const TEXT_PARAMS: ReadonlySet<string> = new Set(["text", "command"]);
/** These two limits bound the work for text that comes from a workload. */
const MAX_RECOGNIZED_LENGTH = 500;
const MAX_NESTING = 6;

/** Builds an explanation. The parameter `n` selects the plural form. */
export function explain(Code: SentenceCode, Params?: Params): Explanation {
  const sentence: string | readonly [string, string] = SENTENCES[Code];
  const form = typeof sentence === "string" ? sentence : sentence[Params?.["n"] === 1 ? 0 : 1];
  const Text = form.replace(PLACEHOLDER, (_all, name: string) => {
    const value = Params?.[name] ?? "";
    return typeof value === "object" ? value.Text : String(value);
  });
  return { Code, ...(Params && { Params }), Text };
}

/** Joins explanations with semicolons, and skips the absent ones. */
export function joinExplanations(all: readonly (Explanation | false | undefined)[]): Explanation {
  const Parts = all.flatMap((each) => (each ? (each.Parts ?? each) : []));
  const [first] = Parts;
  if (first !== undefined && Parts.length === 1) return first;
  return { Code: "list", Parts, Text: Parts.map(({ Text }) => Text).join(LIST_SEPARATOR) };
}

/**
 * Finds the codes and parameters of an English message, which any release may have stored. The
 * parts that are not Kvorum's own get the code `text`. `Text` is always the message itself.
 */
export function recognizeExplanation(message: string): Explanation {
  return recognize(message, message.length > MAX_RECOGNIZED_LENGTH ? 0 : MAX_NESTING);
}

/** The outcome of a background job, whose messages are stored in English. */
export interface ExplainedOutcome {
  readonly error?: string | undefined;
  readonly warnings?: readonly string[] | undefined;
  /** The error and the warnings as codes with parameters. Absent if there are none. */
  readonly explanations?: readonly Explanation[];
}

export function withExplanations<T extends ExplainedOutcome>(outcome: T): T & ExplainedOutcome {
  const { error, warnings = [] } = outcome;
  const explanations = (error ? [error, ...warnings] : warnings).map(recognizeExplanation);
  return explanations.length === 0 ? outcome : { ...outcome, explanations };
}

function recognize(message: string, depth: number): Explanation {
  if (depth === 0) return { Code: "text", Text: message };
  return joinExplanations(splitClauses(message).map((clause) => recognizeClause(clause, depth)));
}

/** Splits a message at the semicolons that are not in parentheses. */
function splitClauses(message: string): readonly string[] {
  const clauses: string[] = [];
  let open = 0;
  for (const piece of message.split(LIST_SEPARATOR)) {
    clauses.push(open > 0 ? `${clauses.pop()}${LIST_SEPARATOR}${piece}` : piece);
    open += piece.split("(").length - piece.split(")").length;
  }
  return clauses;
}

function recognizeClause(Text: string, depth: number): Explanation {
  for (const { Code, pattern, leading } of getPatterns()) {
    const match = pattern.exec(Text);
    if (match === null) continue;
    if (match.groups === undefined) return { Code, Text };
    const Params: Record<string, Params[string]> = {};
    for (const [name, value] of Object.entries(match.groups))
      if (NESTED_PARAMS.has(name)) Params[name] = recognize(value, depth - 1);
      else Params[name] = name === "n" ? Number(value) : value;
    // Words such as ", but" also occur in foreign text, which must not be partly translated.
    const start = Params[leading];
    if (typeof start !== "object" || start.Code !== "text") return { Code, Params, Text };
  }
  return { Code: "text", Text };
}

interface SentencePattern {
  readonly Code: SentenceCode;
  readonly pattern: RegExp;
  /** The parameter with which the sentence begins, or empty if it begins with a word. */
  readonly leading: string;
}

let patterns: readonly SentencePattern[] | undefined;

function getPatterns(): readonly SentencePattern[] {
  patterns ??= Object.entries(RECOGNIZED_SENTENCES).flatMap(([code, forms]) =>
    [forms].flat().map((form) => ({
      Code: code as SentenceCode,
      pattern: toPattern(form),
      leading: /^\{(\w+)\}/.exec(form)?.[1] ?? "",
    })),
  );
  return patterns;
}

function toPattern(form: string): RegExp {
  const source = form.replace(/[.()]/g, "\\$&").replace(PLACEHOLDER, (_all, name: string) => {
    if (NESTED_PARAMS.has(name)) return `(?<${name}>.+?)`;
    if (TEXT_PARAMS.has(name)) return `(?<${name}>.+)`;
    return `(?<${name}>${name === "n" ? "\\d+" : "\\S+"})`;
  });
  return new RegExp(`^${source}$`);
}
