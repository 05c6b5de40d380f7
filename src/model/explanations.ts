/** The English form of each explanation. `{name}` is a parameter. */
export type ExplanationCode = string;

/** One of Kvorum's own sentences, as a code with parameters, so that a client can translate it. */
export interface Explanation {
  readonly Code: ExplanationCode;
  readonly Params?: Readonly<Record<string, string | number | Explanation>>;
  /** The sentence in English. */
  readonly Text: string;
}
