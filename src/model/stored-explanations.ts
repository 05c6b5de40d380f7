// Stores an explanation as its English text, which the APIs show, and its code beside it. This is the
// only file that parses Kvorum's own sentences, and it does so only for text without a valid code.
import {
  type Explanation,
  isSentenceCode,
  joinExplanations,
  LIST_SEPARATOR,
  listSentenceForms,
  quote,
  renderSentence,
  SENTENCE_PLACEHOLDER,
  type SentenceCode,
} from "./explanations.ts";
import { RECOGNIZED_SENTENCES } from "./sentences.ts";

/** An explanation without its English. The parameters of a `list` are its parts, by position. */
interface CodeTree {
  readonly code: string;
  readonly params?: Readonly<Record<string, string | number | CodeTree>>;
}

export interface StoredCode extends CodeTree {
  /** Identifies the text. An older release may replace the text of a row and keep the code. */
  readonly checksum: number;
}

export interface CodedMessage {
  readonly message: string;
  readonly messageCode?: StoredCode;
}

export interface CodedError {
  readonly error: string;
  readonly errorCode?: StoredCode;
}

/** In recognized sentences, these parameters hold another sentence. */
const NESTED_PARAMS: ReadonlySet<string> = new Set(["reason", "cause", "what", "names"]);
/** In recognized sentences, these parameters hold any text. All others hold one word. */
const TEXT_PARAMS: ReadonlySet<string> = new Set(["text", "command"]);
/** These two limits bound the work for text that comes from a workload. */
const MAX_RECOGNIZED_LENGTH = 500;
const MAX_NESTING = 6;

export function encodeMessage(explanation: Explanation | undefined): CodedMessage {
  if (!explanation?.Text) return { message: "" };
  return { message: explanation.Text, messageCode: encodeReason(explanation) };
}

export function encodeError(explanation: Explanation | undefined): CodedError {
  if (!explanation?.Text) return { error: "" };
  return { error: explanation.Text, errorCode: encodeReason(explanation) };
}

/** Returns the explanation of a stored message, or `undefined` if the message is empty. */
export function readMessage(stored: Partial<CodedMessage> | undefined): Explanation | undefined {
  return stored?.message ? readReason(stored.message, stored.messageCode) : undefined;
}

/** Returns the explanation of a stored error, or `undefined` if the error is empty. */
export function readError(stored: CodedOutcome | undefined): Explanation | undefined {
  return stored?.error ? readReason(stored.error, stored.errorCode) : undefined;
}

/** Returns the code to store beside an explanation's text. */
export function encodeReason(explanation: Explanation): StoredCode {
  const tree = explanation.Code === "text" ? { code: "text" } : toTree(explanation);
  return { checksum: getChecksum(explanation.Text), ...tree };
}

/** Returns the explanation of a text and the code that was stored beside it. */
export function readReason(Text: string, stored: StoredCode | undefined): Explanation {
  const explanation = stored?.checksum === getChecksum(Text) && fromTree(stored);
  return explanation ? { ...explanation, Text } : recognizeExplanation(Text);
}

function toTree({ Code: code, Params, Parts, Text }: Explanation): CodeTree {
  const values = code === "text" ? { text: Text } : (Parts ?? Params);
  if (values === undefined) return { code };
  const entries = Object.entries(values).map(([name, value]) => [
    name,
    typeof value === "object" ? toTree(value) : value,
  ]);
  return { code, params: Object.fromEntries(entries) };
}

/** Returns `undefined` if the tree has a code of a newer release. */
function fromTree({ code, params }: CodeTree): Explanation | undefined {
  if (code === "text") return quote(String(params?.["text"]));
  const values: Record<string, string | number | Explanation> = {};
  for (const [name, stored] of Object.entries(params ?? {})) {
    const value = stored && typeof stored === "object" ? fromTree(stored) : stored;
    if (value === undefined || value === null) return undefined;
    values[name] = value;
  }
  if (code === "list")
    return joinExplanations(Object.values(values).filter((part) => typeof part === "object"));
  return isSentenceCode(code) ? renderSentence(code, params && values) : undefined;
}

/** Computes a polynomial hash. The result is stored, so the function must never change. */
function getChecksum(text: string): number {
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = (Math.imul(hash, 31) + text.charCodeAt(at)) | 0;
  return hash;
}

/**
 * Finds the codes and parameters of an English message, which any release may have stored. The
 * parts that are not Kvorum's own get the code `text`. `Text` is always the message itself.
 */
export function recognizeExplanation(message: string): Explanation {
  return recognize(message, message.length > MAX_RECOGNIZED_LENGTH ? 0 : MAX_NESTING);
}

/** The outcome of a background job, as it is stored. */
export interface CodedOutcome {
  readonly error?: string | undefined;
  readonly errorCode?: StoredCode | undefined;
  readonly warnings?: readonly string[] | undefined;
  readonly warningCodes?: readonly StoredCode[] | undefined;
}

/** The outcome of a background job, as the APIs show it. */
export interface ExplainedOutcome {
  readonly error?: string | undefined;
  readonly warnings?: readonly string[] | undefined;
  /** The error and the warnings as codes with parameters. Absent if there are none. */
  readonly explanations?: readonly Explanation[];
}

type WithoutCodes<T> = Omit<T, "errorCode" | "warningCodes">;

export function encodeWarnings(
  all: readonly Explanation[],
): Pick<CodedOutcome, "warnings" | "warningCodes"> {
  return { warnings: all.map(({ Text }) => Text), warningCodes: all.map(encodeReason) };
}

export function readWarnings({ warnings = [], warningCodes }: CodedOutcome): Explanation[] {
  return warnings.map((text, at) => readReason(text, warningCodes?.[at]));
}

export function omitCodes<T extends CodedOutcome>(outcome: T): WithoutCodes<T> {
  const { errorCode: _error, warningCodes: _warnings, ...visible } = outcome;
  return visible;
}

/** Replaces an outcome's codes with explanations, unless the leader has already done so. */
export function withExplanations<T extends CodedOutcome>(
  outcome: T,
): WithoutCodes<T> & Pick<ExplainedOutcome, "explanations"> {
  const visible = omitCodes(outcome);
  if ("explanations" in outcome) return visible;
  const error = readError(outcome);
  const explanations = [...(error ? [error] : []), ...readWarnings(outcome)];
  return explanations.length === 0 ? visible : { ...visible, explanations };
}

function recognize(message: string, depth: number): Explanation {
  if (depth === 0) return quote(message);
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
    const Params: Record<string, string | number | Explanation> = {};
    for (const [name, value] of Object.entries(match.groups))
      if (NESTED_PARAMS.has(name)) Params[name] = recognize(value, depth - 1);
      else Params[name] = name === "n" ? Number(value) : value;
    // Words such as ", but" also occur in foreign text, which must not be partly translated.
    const start = Params[leading];
    if (typeof start !== "object" || start.Code !== "text") return { Code, Params, Text };
  }
  return quote(Text);
}

interface SentencePattern {
  readonly Code: SentenceCode;
  readonly pattern: RegExp;
  /** The parameter with which the sentence begins, or empty if it begins with a word. */
  readonly leading: string;
}

let patterns: readonly SentencePattern[] | undefined;

function getPatterns(): readonly SentencePattern[] {
  patterns ??= (Object.keys(RECOGNIZED_SENTENCES) as SentenceCode[]).flatMap((Code) =>
    listSentenceForms(Code).map((form) => ({
      Code,
      pattern: toPattern(form),
      leading: /^\{(\w+)\}/.exec(form)?.[1] ?? "",
    })),
  );
  return patterns;
}

function toPattern(form: string): RegExp {
  const source = form
    .replace(/[.()]/g, "\\$&")
    .replace(SENTENCE_PLACEHOLDER, (_all, name: string) => {
      if (NESTED_PARAMS.has(name)) return `(?<${name}>.+?)`;
      if (TEXT_PARAMS.has(name)) return `(?<${name}>.+)`;
      return `(?<${name}>${name === "n" ? "\\d+" : "\\S+"})`;
    });
  return new RegExp(`^${source}$`);
}
