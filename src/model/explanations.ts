import { type ErrorCode, getErrorMessage, KvorumError } from "../lib/util/errors.ts";
import { COMPOSED_SENTENCES, RECOGNIZED_SENTENCES } from "./sentences.ts";

/** What a reason means for the task that has it. Decisions use these, and never the text. */
interface ReasonTraits {
  /** How long a pending task normally waits for this. If absent, the task is unschedulable. */
  readonly wait?: "open-ended" | "brief" | undefined;
  /** What ended the container, other than its own program. A stop by the node is no failure. */
  readonly stoppedBy?: "node" | "engine" | "network-owner" | "deadline";
  /** The container runs, but is frozen. */
  readonly isPause?: boolean;
  /** The task is receiving an image or files. */
  readonly isProgress?: boolean;
  /** The sentence says why the planner stopped the task, so `why` adds no cause. */
  readonly statesCause?: boolean;
  /** An update waits for this before it stops a working task. */
  readonly holdsUpdate?: boolean;
  /** The remedy gives up data. */
  readonly losesData?: boolean;
}

type Sentence = string | readonly [string, string] | (ReasonTraits & { readonly text: string });
type Sentences = typeof COMPOSED_SENTENCES & typeof RECOGNIZED_SENTENCES;
export type SentenceCode = keyof Sentences;
type Param = string | number | Explanation;
type Params = Readonly<Record<string, Param>>;

type ParamNames<S> = S extends `${string}{${infer Name}}${infer Rest}`
  ? Name | ParamNames<Rest>
  : S extends readonly [string, infer Plural]
    ? "n" | ParamNames<Plural>
    : S extends { readonly text: infer Text }
      ? ParamNames<Text>
      : never;
type ParamList<Names extends string> = [Names] extends [never] ? [] : [Record<Names, Param>];

const SENTENCES: Readonly<Record<SentenceCode, Sentence>> = {
  ...COMPOSED_SENTENCES,
  ...RECOGNIZED_SENTENCES,
};

/** One of Kvorum's own sentences, as a code with parameters, so that a client can translate it. */
export interface Explanation {
  /** `list` joins `Parts`. `text` has no translation, such as the error of another program. */
  readonly Code: SentenceCode | "list" | "text";
  readonly Params?: Params;
  readonly Parts?: readonly Explanation[];
  /** The whole explanation in English. */
  readonly Text: string;
}

export const SENTENCE_PLACEHOLDER: RegExp = /\{(\w+)\}/g;
export const LIST_SEPARATOR = "; ";

/** Builds an explanation. The parameter `n` selects the plural form. */
export function explain<Code extends SentenceCode>(
  code: Code,
  ...[params]: ParamList<ParamNames<Sentences[Code]>>
): Explanation {
  return renderSentence(code, params);
}

export function isSentenceCode(code: string): code is SentenceCode {
  return Object.hasOwn(SENTENCES, code);
}

/** Returns the English of a sentence: one form, or the singular and the plural. */
export function listSentenceForms(code: SentenceCode): readonly [string, ...string[]] {
  const sentence = SENTENCES[code];
  if (typeof sentence === "string") return [sentence];
  return "text" in sentence ? [sentence.text] : sentence;
}

/** Like `explain`, for a code that is known only at run time. */
export function renderSentence(Code: SentenceCode, Params: Params | undefined): Explanation {
  const [singular, plural = singular] = listSentenceForms(Code);
  const form = Params?.["n"] === 1 ? singular : plural;
  const Text = form.replace(SENTENCE_PLACEHOLDER, (_all, name: string) => {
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

/** Wraps text that is shown as it is, such as the error of another program. It has no traits. */
export function quote(Text: string): Explanation {
  return { Code: "text", Text };
}

/** Limits the length of an explanation. One that is cut loses its code. */
export function shortenExplanation(reason: Explanation, maxLength: number): Explanation {
  return reason.Text.length > maxLength ? quote(reason.Text.slice(0, maxLength)) : reason;
}

/** Returns the first sentence in an explanation, at any depth, that has one of the codes. */
export function findPart(
  explanation: Explanation | undefined,
  ...codes: readonly SentenceCode[]
): Explanation | undefined {
  return listParts(explanation).find(({ Code }) => codes.some((code) => code === Code));
}

/** Returns the traits of the first sentence in an explanation that declares any. */
export function getTraits(explanation: Explanation | undefined): ReasonTraits {
  for (const { Code } of listParts(explanation)) {
    const sentence = isSentenceCode(Code) && SENTENCES[Code];
    if (typeof sentence === "object" && "text" in sentence) return sentence;
  }
  return {};
}

/** Lists an explanation, followed by all that it contains. */
function listParts(value: Param | undefined): readonly Explanation[] {
  if (typeof value !== "object") return [];
  const children: readonly Param[] = value.Parts ?? Object.values(value.Params ?? {});
  return [value, ...children.flatMap(listParts)];
}

/** An error whose message is stored with its code. */
export class ExplainedError extends KvorumError {
  readonly explanation: Explanation;

  constructor(code: ErrorCode, explanation: Explanation, options?: ErrorOptions) {
    super(code, explanation.Text, options);
    this.explanation = explanation;
  }
}

export function explainError(error: unknown): Explanation {
  return error instanceof ExplainedError ? error.explanation : quote(getErrorMessage(error));
}

/** A way to solve a problem. If it has the parameter `command`, its text ends with that. */
export interface Remedy extends Explanation {
  readonly LosesData?: true;
}

/** Marks the remedies that can lose data, and moves them to the end. */
export function orderRemedies(remedies: readonly Explanation[]): readonly Remedy[] {
  const lossy = remedies.filter((remedy) => getTraits(remedy).losesData);
  return [
    ...remedies.filter((remedy) => !lossy.includes(remedy)),
    ...lossy.map((remedy): Remedy => ({ ...remedy, LosesData: true })),
  ];
}

export function formatRemedy({ Text, LosesData }: Pick<Remedy, "Text" | "LosesData">): string {
  return `→ ${LosesData ? "Can lose data: " : ""}${Text}`;
}

/** Formats remedies as lines. If the first one is a safe command, that gets a line of its own. */
export function formatRemedies(remedies: readonly Remedy[]): readonly string[] {
  const lines = remedies.map(formatRemedy);
  const [first = "", ...others] = lines;
  const command = remedies[0]?.Params?.["command"];
  if (typeof command !== "string" || remedies[0]?.LosesData || !first.endsWith(command))
    return lines;
  return [first.slice(0, -command.length).trimEnd(), `    ${command}`, ...others];
}

export function suggestAgentStart(node: string): Explanation {
  return explain("fix-start-node", { node, command: "sudo systemctl start kvorum" });
}

export function suggestRecovery(mayBeIsolated = false): Explanation {
  return explain(mayBeIsolated ? "fix-check-isolation" : "fix-recover", {
    command: "kvorum recover",
  });
}
