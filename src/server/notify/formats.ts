import { createHash } from "node:crypto";
import type { NotifiedProblem } from "../../model/index.ts";
import {
  MAX_DESCRIBED_PROBLEMS,
  MAX_NTFY_MESSAGE_BYTES,
  MAX_PROBLEMS_IN_SHORT_FORM,
} from "./limits.ts";
import type { Notice } from "./planner.ts";

const ZERO_WIDTH_SPACE = "\u200b";

interface Entry extends NotifiedProblem {
  readonly isResolved: boolean;
  readonly url: string;
}

/** A message, before it is put into the format of a receiver. */
export interface Message {
  /** The same for a repeated attempt to send the same notices. */
  readonly id: string;
  readonly datacenter: string;
  /** One line that summarizes the message. */
  readonly title: string;
  /** Critical problems come first, and resolved ones last. */
  readonly entries: readonly Entry[];
  /** The number of entries that the text describes. It only counts the others. */
  readonly maxDescribed: number;
  /** The page of the only problem, or else the overview. */
  readonly url: string;
}

export function buildMessage(
  notices: readonly Notice[],
  { datacenter, uiUrl }: { readonly datacenter: string; readonly uiUrl: string },
): Message {
  const base = `${uiUrl.replace(/\/+$/, "")}/${encodeURIComponent(datacenter)}/`;
  const getRank = ({ isResolved, severity }: Entry): number =>
    (isResolved ? 2 : 0) + (severity === "critical" ? 0 : 1);
  const entries = notices
    .map(({ phase, problem }) => ({
      ...problem,
      ...(phase === "ending" && { headline: removeFacts(problem) }),
      isResolved: phase === "ending",
      url: base + problem.path,
    }))
    .sort((a, b) => getRank(a) - getRank(b));
  const identity = entries.map((entry) => [entry.id, entry.since, getRank(entry)]);
  const only = entries.length === 1 ? entries[0] : undefined;
  return {
    id: createHash("sha256")
      .update(JSON.stringify([datacenter, identity]))
      .digest("hex")
      .slice(0, 32),
    datacenter,
    title: `[${datacenter}] ${only === undefined ? countEntries(entries) : formatHeading(only)}`,
    entries,
    maxDescribed: MAX_DESCRIBED_PROBLEMS,
    url: only?.url ?? `${base}overview`,
  };
}

/** Returns a message without details, whose text describes fewer problems. */
export function shortenMessage(message: Message): Message {
  const entries = message.entries.map((entry) => ({ ...entry, details: [] }));
  return { ...message, entries, maxDescribed: MAX_PROBLEMS_IN_SHORT_FORM };
}

/** Returns the headline without facts such as `0 of 1 ready`, which no longer hold at the end. */
function removeFacts({ headline, subject }: NotifiedProblem): string {
  const factsAt = headline.indexOf(" (", subject.length);
  return factsAt < 0 ? headline : headline.slice(0, factsAt);
}

function countEntries(entries: readonly Entry[]): string {
  const resolved = entries.filter(({ isResolved }) => isResolved).length;
  const started = entries.length - resolved;
  return [
    ...(started > 0 ? [`${started} new problem${started === 1 ? "" : "s"}`] : []),
    ...(resolved > 0 ? [`${resolved} resolved`] : []),
  ].join(", ");
}

function getLabel({ isResolved, severity }: Entry): string {
  if (isResolved) return "Resolved";
  return severity === "critical" ? "Critical" : "Warning";
}

function formatHeading(entry: Entry): string {
  return `${getLabel(entry)}: ${entry.headline}`;
}

/** Formats the first entries, and says where to find the others. */
function formatEntries(message: Message, format: (entry: Entry) => string): string {
  const { entries, maxDescribed, url } = message;
  const omitted = entries.length - maxDescribed;
  const parts = entries.slice(0, maxDescribed).map(format);
  return [...parts, ...(omitted > 0 ? [`And ${omitted} more: ${url}`] : [])].join("\n\n");
}

/** Returns the message as plain text. Details are indented, so they cannot pass for a heading. */
export function formatPlainText(message: Message): string {
  return formatEntries(message, (entry) =>
    [formatHeading(entry), ...entry.details.map((line) => `    ${line}`), entry.url].join("\n"),
  );
}

export function formatWebhookBody(message: Message): object {
  const list = (isResolved: boolean): readonly object[] =>
    message.entries
      .filter((entry) => entry.isResolved === isResolved)
      .map(({ id, code, severity, since, subject, headline, details, url }) => ({
        ID: id,
        Code: code,
        Severity: severity,
        Since: since,
        Subject: subject,
        Headline: headline,
        Details: details,
        URL: url,
      }));
  return {
    ID: message.id,
    Datacenter: message.datacenter,
    Title: message.title,
    Text: formatPlainText(message),
    Problems: list(false),
    Resolved: list(true),
  };
}

/** Uses only the `text` field, which services that imitate Slack's webhooks also understand. */
export function formatSlackBody(message: Message): object {
  const text = formatEntries(message, (entry) => {
    const details = entry.details.map(escapeForSlack).join("\n");
    return [
      `*${getLabel(entry)}* in ${message.datacenter}: \`${escapeForSlack(entry.headline)}\``,
      ...(details === "" ? [] : ["```", details, "```"]),
      `<${entry.url.replaceAll("&", "&amp;")}|Open in Kvorum>`,
    ].join("\n");
  });
  return { text, parse: "none", link_names: false, unfurl_links: false, unfurl_media: false };
}

/**
 * Makes text safe inside a code span. Besides Slack's three control characters, it breaks up
 * `@channel` and URLs, which other services recognize without any markup.
 */
function escapeForSlack(text: string): string {
  return text
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll("`", "'")
    .replace(/@|:(?=\/\/)/g, `$&${ZERO_WIDTH_SPACE}`);
}

/** Uses ntfy's JSON format, in which no text has to fit into an HTTP header. */
export function formatNtfyBody(message: Message, topic: string): object {
  const [first] = message.entries;
  const isResolved = first?.isResolved === true;
  const bytes = Buffer.from(formatPlainText(message)).subarray(0, MAX_NTFY_MESSAGE_BYTES);
  return {
    topic,
    title: message.title,
    message: bytes.toString(),
    priority: !isResolved && first?.severity === "critical" ? 4 : 3,
    tags: [isResolved ? "white_check_mark" : "warning"],
    click: message.url,
  };
}
