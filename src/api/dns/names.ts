import { RECORD_TYPE } from "./codes.ts";

/** The parsed form of a query name in our domain. */
export type ParsedQueryName =
  | { readonly kind: "node"; readonly node: string; readonly datacenter: string }
  | {
      readonly kind: "service";
      readonly service: string;
      readonly tag: string;
      readonly variant: "plain" | "connect" | "ingress";
      readonly datacenter: string;
    }
  | { readonly kind: "query"; readonly query: string; readonly datacenter: string }
  /** An IP address as 8 or 32 hex digits. Other lengths yield no records. */
  | { readonly kind: "address"; readonly hex: string }
  | { readonly kind: "invalid" };

const INVALID: ParsedQueryName = { kind: "invalid" };
const KINDS: ReadonlySet<string> = new Set([
  "service",
  "connect",
  "ingress",
  "node",
  "query",
  "addr",
]);

/**
 * Parses the lowercase labels before the domain. The last keyword label selects the lookup kind.
 * The label after it is the datacenter, optionally followed by `dc`. It defaults to the local one.
 * SRV queries may omit `service` after `_name._protocol` (RFC 2782).
 */
export function parseQueryName(
  labels: readonly string[],
  type: number,
  localDatacenter: string,
): ParsedQueryName {
  for (let at = labels.length - 1; at >= 0; at--) {
    const label = labels[at] ?? "";
    if (KINDS.has(label))
      return parseByKind(label, labels.slice(0, at), labels.slice(at + 1), localDatacenter);
    if (type === RECORD_TYPE.SRV && label.startsWith("_"))
      return parseByKind("service", labels.slice(0, at + 1), labels.slice(at + 1), localDatacenter);
  }
  return INVALID;
}

function parseByKind(
  kind: string,
  before: readonly string[],
  after: readonly string[],
  localDatacenter: string,
): ParsedQueryName {
  if (kind === "addr")
    return before.length === 1 ? { kind: "address", hex: before[0] ?? "" } : INVALID;
  const hasDatacenterLabel = after.length === 2 && after[1] === "dc";
  if (before.length === 0 || (after.length > 1 && !hasDatacenterLabel)) return INVALID;
  const datacenter = after[0] ?? localDatacenter;
  if (kind === "node") return { kind: "node", node: before.join("."), datacenter };
  if (kind === "query") return { kind: "query", query: before.join("."), datacenter };
  const service = before.at(-1) ?? "";
  if (kind === "connect" || kind === "ingress")
    return { kind: "service", service, tag: "", variant: kind, datacenter };
  const [first = "", second = ""] = before;
  if (before.length === 2 && first.startsWith("_") && second.startsWith("_")) {
    // `_tcp` means no tag filter.
    return {
      kind: "service",
      service: first.slice(1),
      tag: second === "_tcp" ? "" : second.slice(1),
      variant: "plain",
      datacenter,
    };
  }
  return {
    kind: "service",
    service,
    tag: before.slice(0, -1).join("."),
    variant: "plain",
    datacenter,
  };
}

/**
 * Returns the lowercase labels before the matching domain, or `undefined` if no domain matches. The
 * list is empty for the domain itself.
 */
export function getSubdomainLabels(
  name: string,
  domains: readonly string[],
): readonly string[] | undefined {
  const folded = name.toLowerCase();
  let best: string | undefined;
  for (const domain of domains) {
    if (domain === "" || (best !== undefined && best.length >= domain.length)) continue;
    if (folded === domain || folded.endsWith(`.${domain}`)) best = domain;
  }
  if (best === undefined) return undefined;
  return folded === best ? [] : splitLabels(folded.slice(0, -best.length - 1));
}

/** Splits a name at unescaped dots. */
function splitLabels(name: string): readonly string[] {
  if (name.includes("\\")) return name.match(/(?:\\.|[^.\\])+/g) ?? [];
  // Avoid `split`, which would intern every label, even for names that are queried only once.
  const labels: string[] = [];
  let from = 0;
  for (let dot = name.indexOf("."); dot !== -1; dot = name.indexOf(".", from)) {
    labels.push(name.slice(from, dot));
    from = dot + 1;
  }
  labels.push(name.slice(from));
  return labels;
}
