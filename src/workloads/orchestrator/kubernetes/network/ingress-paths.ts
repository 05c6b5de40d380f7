import { explain, joinExplanations, quote } from "../../../../model/index.ts";
import {
  closeRoute,
  type IngressSettings,
  parseRewriteTarget,
  type RouteOptions,
  type RouteRule,
} from "../../../../model/workload/index.ts";

interface TranslatedPath extends Pick<RouteRule, "Path" | "Match"> {
  readonly Options: Pick<RouteOptions, "Closed" | "ClosedCode" | "RewritePath" | "RewritePrefix">;
}

interface PrefixIdiom {
  /** The reference to the group that captures the rest of the path. */
  readonly reference?: string;
  /** Whether that group includes the slash after the prefix. */
  readonly capturesSlash?: true;
  /** Whether the expression also matches a longer segment, such as `/apiary` for `/api`. */
  readonly isLoose?: true;
}

/** The endings of the regular expressions that only match a prefix. The first that fits applies. */
const PREFIX_IDIOMS: readonly (readonly [ending: string, idiom: PrefixIdiom])[] = [
  ["(/|$)(.*)", { reference: "$2" }],
  ["(?:/|$)(.*)", { reference: "$1" }],
  ["/?(.*)", { reference: "$1", isLoose: true }],
  ["/(.*)", { reference: "$1" }],
  ["/(.+)", { reference: "$1" }],
  ["(/.*)", { reference: "$1", capturesSlash: true }],
  ["(.*)", { reference: "$1", capturesSlash: true, isLoose: true }],
  ["/.*", {}],
  ["/*", {}],
];
const REGEX_SYNTAX = /[\\^$*+?()[\]{}|]/;

/**
 * Translates a path of an Ingress and its `rewrite-target`. The rule is closed if the path is a
 * regular expression other than a prefix, or if the target does more than replace that prefix.
 */
export function translatePath(
  { Path, Match }: Pick<RouteRule, "Path" | "Match">,
  { rewriteTarget, usesRegex }: IngressSettings,
  isRestricted: boolean,
): TranslatedPath {
  if (Match === "default") return { Path, Match, Options: {} };
  // Other proxies have their own annotations for patterns, so a restricted prefix is never literal.
  const mayBeRegex =
    usesRegex === true || rewriteTarget !== undefined || (isRestricted && Match !== "exact");
  if (!mayBeRegex || !REGEX_SYNTAX.test(Path)) {
    const isUnchanged = rewriteTarget === undefined || rewriteTarget === Path;
    return { Path, Match, Options: isUnchanged ? {} : translateTarget(rewriteTarget, {}) };
  }
  const [ending = "", idiom] = PREFIX_IDIOMS.find(([text]) => Path.endsWith(text)) ?? [];
  const prefix = Path.slice(0, Path.length - ending.length) || "/";
  const leaksRequests = isRestricted && idiom?.isLoose === true && prefix !== "/";
  if (idiom !== undefined && !REGEX_SYNTAX.test(prefix) && !leaksRequests) {
    const Options = rewriteTarget === undefined ? {} : translateTarget(rewriteTarget, idiom);
    return { Path: prefix, Match: "prefix", Options };
  }
  const cause = explain("closed-regex", { path: Path });
  const advice = explain("use-prefix", { pattern: "PREFIX(/|$)(.*)" });
  if (!isRestricted) return { Path, Match, Options: closeRoute(joinExplanations([cause, advice])) };
  // Close every path that the expression might match, so that no open rule serves them.
  const parent = findLiteralParent(Path);
  const extent = parent === "/" ? "the whole host" : `all of ${parent}`;
  const warning = `${advice.Text}. Its restriction closes ${extent}, also for other Ingresses, except for rules with longer paths`;
  const Options = closeRoute(joinExplanations([cause, quote(warning)]));
  return { Path: parent, Match: "prefix", Options };
}

function translateTarget(
  target: string,
  { reference, capturesSlash }: PrefixIdiom,
): TranslatedPath["Options"] {
  const keepsRest = reference !== undefined && target.endsWith(reference);
  const fixed = keepsRest ? target.slice(0, -reference.length) || "/" : target;
  const joinsSegments = keepsRest && capturesSlash !== true && !fixed.endsWith("/");
  if (joinsSegments || "error" in parseRewriteTarget(fixed))
    return closeRoute(explain("closed-rewrite", { path: target }));
  return keepsRest ? { RewritePrefix: fixed } : { RewritePath: fixed };
}

/** Returns a prefix of whole segments that contains every match of a regular expression. */
function findLiteralParent(expression: string): string {
  // An alternative outside all groups can match any path.
  if (expression.replace(/\([^()]*\)/g, "").includes("|")) return "/";
  const at = expression.search(REGEX_SYNTAX);
  const isOptional = "*?{".includes(expression.charAt(at));
  const literal = expression.slice(0, isOptional ? at - 1 : at);
  return literal.slice(0, Math.max(0, literal.lastIndexOf("/"))) || "/";
}
