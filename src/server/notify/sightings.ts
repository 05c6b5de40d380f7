import { createHash } from "node:crypto";
import {
  describeProblem,
  getProblemId,
  type NotifiedProblem,
  omitCheckOutput,
  type ReportedProblem,
} from "../../model/index.ts";
import { MAX_PROBLEM_EFFECTS } from "../limits.ts";
import { MAX_DETAILS_LENGTH, MAX_HEADLINE_LENGTH, MAX_SETTING_LENGTH } from "./limits.ts";

/** A problem that one scan has found. */
export interface Sighting {
  /** The problem without the output of health checks. */
  readonly problem: NotifiedProblem;
  /** The problem for receivers that include logs, if it differs. */
  readonly withCheckOutput?: NotifiedProblem;
  /** If false, the problem is no reason for a message, but it has not ended either. */
  readonly isActive: boolean;
  /** True if the time counts toward the delay although the problem is inactive. */
  readonly isTimed?: boolean;
  /** The services that have a critical problem because this node is down. */
  readonly affected?: readonly string[];
  /** The names besides the subject by which a silence matches the problem. */
  readonly aliases?: readonly string[];
}

/**
 * Converts the overview's problems to sightings. A problem that has recovered has ended, as it has
 * for `kvorum status`. One that is listed as the effect of another, or is in its grace period, is
 * inactive.
 */
export function* listSightings(problems: readonly ReportedProblem[]): Generator<void, Sighting[]> {
  const sightings = new Map<string, Sighting>();
  for (const problem of problems) {
    if (problem.Recovered !== true) {
      const aliases = listAliases(problem);
      sightings.set(problem.ID, {
        ...toNotifiedVersions(problem),
        isActive: problem.InGracePeriod !== true,
        aliases,
        affected: listAffectedServices(problem),
      });
    }
    for (const effect of problem.Effects ?? []) {
      const reported = { ...effect, ID: getProblemId(effect), Since: problem.Since };
      // A paused update can outlast the failure that caused it, and both are one incident.
      const isTimed = effect.Service === problem.Service;
      // A service's check can fail both on a dead node and on a live one.
      if (!sightings.has(reported.ID))
        sightings.set(reported.ID, {
          problem: toNotifiedProblem(omitCheckOutput(reported)),
          isActive: false,
          isTimed,
        });
      yield;
    }
    yield;
  }
  return [...sightings.values()];
}

function toNotifiedVersions(full: ReportedProblem): Pick<Sighting, "problem" | "withCheckOutput"> {
  const own = omitCheckOutput(full);
  const Effects = full.Effects?.map(omitCheckOutput) ?? [];
  const hasOutput = own !== full || Effects.some((effect, at) => effect !== full.Effects?.[at]);
  return {
    problem: toNotifiedProblem({ ...own, Effects }),
    ...(hasOutput && { withCheckOutput: toNotifiedProblem(full) }),
  };
}

function listAffectedServices({ Code, Effects = [] }: ReportedProblem): string[] {
  if (Code !== "node-down") return [];
  return Effects.flatMap(({ Service, Severity, Recovered }) =>
    Service !== "" && Severity === "critical" && Recovered !== true ? Service : [],
  );
}

function listAliases({ Service, Namespace = "", Resource = "" }: ReportedProblem): string[] {
  const [, ...namespaceAndName] = Resource.split(/[ /]/);
  const names = [Service, Namespace, ...namespaceAndName, namespaceAndName.join("/")];
  return names.filter((name) => name !== "");
}

export function toNotifiedProblem(problem: ReportedProblem): NotifiedProblem {
  const Effects = problem.Effects?.slice(0, MAX_PROBLEM_EFFECTS) ?? [];
  const { subject, headline, details, path } = describeProblem({ ...problem, Effects });
  const text = toPrintable(details.join("\n"), MAX_DETAILS_LENGTH);
  return {
    id: shortenId(problem.ID),
    code: problem.Code,
    severity: problem.Severity,
    since: problem.Since,
    subject: toSingleLine(subject, MAX_HEADLINE_LENGTH),
    headline: toSingleLine(headline, MAX_HEADLINE_LENGTH),
    details: text.split("\n").filter((line) => line.trim() !== ""),
    path: path.length > MAX_SETTING_LENGTH ? "overview" : path,
  };
}

/** Limits the length of an ID, and keeps it unique. */
function shortenId(id: string): string {
  if (id.length <= MAX_HEADLINE_LENGTH) return id;
  const digest = createHash("sha256").update(id).digest("hex");
  return `${toSingleLine(id, MAX_HEADLINE_LENGTH - digest.length)}${digest}`;
}

/** Joins the lines of a text, removes its control characters, and cuts it to `maxLength`. */
export function toSingleLine(text: string, maxLength: number): string {
  return toPrintable(text.replace(/\s+/g, " ").trim(), maxLength);
}

/** Removes color codes and all control characters except newlines, and cuts the text. */
function toPrintable(text: string, maxLength: number): string {
  const printable = text
    .replace(/\p{Cc}\[[\d;]*m/gu, "")
    .replace(/(?!\n)[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, " ");
  const cut = printable.length > maxLength ? `${printable.slice(0, maxLength - 1)}…` : printable;
  // A cut can split a surrogate pair, and the remaining half cannot be encoded.
  return cut.replace(/\p{Surrogate}/gu, "");
}
