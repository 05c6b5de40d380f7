import { containsSubnet, parseSubnet } from "../../../lib/util/net/subnet.ts";
import { mapParsed, type ParsedLabel, parseBooleanLabel } from "../common.ts";
import type { Labels } from "../spec.ts";
import { isRestrictingRouteLabel, ROUTE_LABEL } from "./route-label.ts";
import {
  type BackendProtocol,
  parseBodySize,
  parseSourceRanges,
  type RouteOptions,
} from "./route-options.ts";

/** The annotations of an Ingress that the proxy acts on. */
export interface IngressSettings
  extends Pick<RouteOptions, "Allow" | "Deny" | "MaxBodyBytes" | "Protocol"> {
  /** Whether to redirect the hosts that `spec.tls` lists. */
  readonly redirectsTlsHosts?: boolean;
  readonly requiresHttps?: boolean;
  readonly hasBasicAuth?: boolean;
  readonly authSecret?: string;
  readonly isAuthMap?: boolean;
  readonly authRealm?: string;
  readonly rewriteTarget?: string;
  readonly usesRegex?: boolean;
  readonly isCanary?: boolean;
}

interface IngressAnnotations {
  readonly settings: IngressSettings;
  /** The annotations that keep the Ingress closed, each with the reason. */
  readonly unenforced: readonly { readonly key: string; readonly reason: string }[];
  /** The annotations that Kvorum cannot apply, but that do not control access. */
  readonly skipped: readonly string[];
  /** The annotations for other proxies that restrict nothing and have no effect. */
  readonly inert: readonly string[];
}

type Parser = (text: string) => ParsedLabel<IngressSettings>;

const NGINX_PREFIX = /^(nginx\.)?ingress\.kubernetes\.io\//;
const PROXY_ANNOTATION =
  /(^|\.)(ingress\.kubernetes\.io|cert-manager\.io|haproxy\.(org|com)|haproxy-ingress\.github\.io|nginx\.(org|com)|konghq\.com)\//;
/** Matches the names under which other proxies limit who or what reaches a backend. */
const RESTRICTION_NAME =
  /(^|[-.])(o?auth|jwt|oidc|snippets?|middlewares|plugins|(allow|white|deny|black)-?list|modsecurity|owasp|waf(v2)?|passthrough|security-groups?|mutual-authentication)($|[-.])|^((permanent|temporal)-redirect$|proxy-ssl-(verify|secret)$|router\.tls\.options$|inbound-cidrs$|use-private-ip$)/;
const RATE_LIMIT_NAME = /^(limit-|(global-)?rate-limit)/;
/** Matches the nginx directives that do not decide who reaches a backend. */
const HARMLESS_DIRECTIVE =
  /^((add|proxy_(set|hide|pass))_header|more_(set|clear)_headers|expires|etag|charset|server_tokens|client_max_body_size|(access|error)_log|(gzip|brotli|limit_(req|conn|rate)|proxy_cookie)\w*|proxy_http_version|\w{1,30}_(timeout|buffer\w*))\s/;
/** A backend may trust a request header because the proxy removes it. */
const HEADER_REMOVAL = /^proxy_set_header\s+(?!connection\s|accept-encoding\s)\S+\s+(""|'')$/i;
/** Matches a quoted string or a comment at the start of an nginx token. */
const STRING_OR_COMMENT = /(?<![^\s;])("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|#[^\n]*)/gs;
/** The annotations whose invalid values expose nothing. */
const TUNING_NAMES = ["proxy-body-size", "backend-protocol"];
/** Bounds the work for two allow lists. Later ranges apply only if both lists name them. */
const MAX_COMPARED_RANGES = 200;
const DISABLED_VALUE = /^(|0|false|off|none)$/i;
const NGINX_PROTOCOLS = new Map<string, BackendProtocol>([
  ["HTTP", "http"],
  ["AUTO_HTTP", "http"],
  ["HTTPS", "https"],
  ["GRPC", "h2c"],
  ["GRPCS", "h2"],
]);

function defineParser<T>(
  parse: (text: string) => ParsedLabel<T>,
  toSettings: (value: T) => IngressSettings,
): Parser {
  return (text) => mapParsed(parse(text), toSettings);
}

const parseAllowList = defineParser(parseSourceRanges, (Allow) => ({ Allow }));
const parseHttpsOnly = defineParser(parseBooleanLabel, (on) => (on ? { requiresHttps: true } : {}));

/** Parsers by annotation. Those of ingress-nginx are listed without their prefix. */
const PARSERS = new Map<string, Parser>([
  ["ssl-redirect", defineParser(parseBooleanLabel, (on) => ({ redirectsTlsHosts: on }))],
  ["force-ssl-redirect", parseHttpsOnly],
  ["whitelist-source-range", parseAllowList],
  ["allowlist-source-range", parseAllowList],
  ["denylist-source-range", defineParser(parseSourceRanges, (Deny) => ({ Deny }))],
  ["proxy-body-size", defineParser(parseBodySize, (size) => (size ? { MaxBodyBytes: size } : {}))],
  ["auth-type", parseAuthType],
  ["auth-secret", (authSecret) => ({ value: { authSecret } })],
  ["auth-secret-type", (type) => ({ value: { isAuthMap: type === "auth-map" } })],
  ["auth-realm", (authRealm) => ({ value: { authRealm } })],
  ["rewrite-target", (rewriteTarget) => ({ value: { rewriteTarget } })],
  ["use-regex", defineParser(parseBooleanLabel, (usesRegex) => ({ usesRegex }))],
  ["canary", (text) => ({ value: { isCanary: /^(1|t|true)$/i.test(text) } })],
  ["backend-protocol", parseProtocol],
  ["kubernetes.io/ingress.allow-http", (on) => parseHttpsOnly(String(on === "false"))],
  ["traefik.ingress.kubernetes.io/router.tls", parseHttpsOnly],
  ["traefik.ingress.kubernetes.io/router.entrypoints", parseEntryPoints],
]);

/** Sorts the annotations of an Ingress by their effect. Empty values count as absent. */
export function readIngressAnnotations(annotations: Labels = {}): IngressAnnotations {
  const settings: IngressSettings = {};
  const unenforced: { key: string; reason: string }[] = [];
  const skipped: string[] = [];
  const inert: string[] = [];
  for (const key of Object.keys(annotations).sort()) {
    const text = annotations[key]?.trim() ?? "";
    const name = key.slice(key.indexOf("/") + 1);
    const parse = key.includes("/") ? PARSERS.get(key.replace(NGINX_PREFIX, "")) : undefined;
    if (isRestrictingRouteLabel(key) && text !== "")
      unenforced.push({ key, reason: "an Ingress needs the ingress-nginx annotation instead" });
    else if (key.startsWith(`${ROUTE_LABEL}.`)) inert.push(key);
    else if (parse === undefined) {
      if (!PROXY_ANNOTATION.test(key)) continue;
      const effect = classifyUnsupported(name, text);
      if (effect === "inert") inert.push(key);
      else if (effect === "skipped") skipped.push(key);
      else unenforced.push({ key, reason: "Kvorum cannot enforce it" });
    } else if (text !== "") {
      const parsed = parse(text);
      if ("value" in parsed)
        Object.assign(settings, parsed.value, combineRanges(settings, parsed.value));
      else if (TUNING_NAMES.includes(name)) skipped.push(key);
      else unenforced.push({ key, reason: parsed.error });
      if (settings.Allow?.length === 0 && parse === parseAllowList)
        unenforced.push({ key, reason: "it has no address in common with the other allow list" });
    }
  }
  return { settings, unenforced, skipped, inert };
}

/** Returns the effect of another proxy's annotation that Kvorum does not implement. */
function classifyUnsupported(name: string, text: string): "inert" | "skipped" | "unenforced" {
  if (DISABLED_VALUE.test(text)) return "inert";
  if (RATE_LIMIT_NAME.test(name)) return "skipped";
  if (/snippets?$/.test(name) && isHarmlessSnippet(text)) return "skipped";
  const restricts = RESTRICTION_NAME.test(name) || (name === "scheme" && text === "internal");
  return restricts ? "unenforced" : "inert";
}

/** Reports whether every directive of an nginx snippet is known not to control access. */
function isHarmlessSnippet(snippet: string): boolean {
  const code = snippet.replace(STRING_OR_COMMENT, (token) =>
    token.startsWith("#") ? "" : token.replaceAll(";", ","),
  );
  return code
    .split(";")
    .map((directive) => directive.trim())
    .filter((directive) => directive !== "")
    .every((directive) => HARMLESS_DIRECTIVE.test(directive) && !HEADER_REMOVAL.test(directive));
}

/** Combines the source ranges of two spellings of an annotation, so that both are enforced. */
function combineRanges(a: IngressSettings, b: IngressSettings): IngressSettings {
  if (a.Deny && b.Deny) return { Deny: [...a.Deny, ...b.Deny] };
  if (!a.Allow || !b.Allow) return {};
  return {
    Allow: [...new Set([...listCovered(a.Allow, b.Allow), ...listCovered(b.Allow, a.Allow)])],
  };
}

/** Returns those of `ranges` that are inside one of `others`. */
function listCovered(ranges: readonly string[], others: readonly string[]): readonly string[] {
  const equal = new Set(others);
  const outers = others.slice(0, MAX_COMPARED_RANGES).flatMap((range) => parseSubnet(range) ?? []);
  return ranges.filter((range, at) => {
    if (equal.has(range)) return true;
    const inner = at < MAX_COMPARED_RANGES ? parseSubnet(range) : undefined;
    return inner !== undefined && outers.some((outer) => containsSubnet(outer, inner));
  });
}

function parseAuthType(type: string): ParsedLabel<IngressSettings> {
  return type === "basic" ? { value: { hasBasicAuth: true } } : { error: "expected basic" };
}

function parseProtocol(text: string): ParsedLabel<IngressSettings> {
  const Protocol = NGINX_PROTOCOLS.get(text.toUpperCase());
  return Protocol ? { value: { Protocol } } : { error: "expected HTTP, HTTPS, GRPC or GRPCS" };
}

/** Accepts the usual names of ports 80 and 443. Any other entry point may be a private one. */
function parseEntryPoints(text: string): ParsedLabel<IngressSettings> {
  const names = text.split(/[\s,]+/);
  if (names.includes("web") || names.includes("http")) return { value: {} };
  return names.includes("websecure") || names.includes("https")
    ? { value: { requiresHttps: true } }
    : { error: "expected web or websecure" };
}
