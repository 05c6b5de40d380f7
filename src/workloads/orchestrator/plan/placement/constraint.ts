import { containsSubnet, parseSubnet } from "../../../../lib/util/net/subnet.ts";
import {
  matchesNodeSelectors,
  type NodeRow,
  type PlacementRules,
} from "../../../../model/workload/index.ts";

/** A placement constraint, such as `node.labels.disk==ssd`. */
interface PlacementConstraint {
  readonly key: string;
  readonly equal: boolean;
  readonly value: string;
}

const KEY = /^[a-z_][a-z0-9\-_.]+$/i;
/** Excludes characters reserved for future operators, such as `<` and `~`. */
const VALUE = /^[a-z0-9:\-_\s.*()?+[\]\\^$|/]+$/i;
const OPERATORS = ["==", "!="] as const;

/** Parses a constraint. If it is invalid, `error` holds Docker's error message. */
export function parseConstraint(text: string): PlacementConstraint | { readonly error: string } {
  const operator = OPERATORS.find((known) => text.includes(known));
  if (operator === undefined)
    return { error: `constraint expected one operator from ${OPERATORS.join(", ")}` };
  const at = text.indexOf(operator);
  const key = text.slice(0, at).trim();
  const value = text.slice(at + operator.length).trim();
  if (!KEY.test(key)) return { error: `key '${key}' is invalid` };
  if (!VALUE.test(value)) return { error: `value '${value}' is invalid` };
  return { key, equal: operator === "==", value };
}

export type NodePredicate = (node: NodeRow) => boolean;

/**
 * Builds a predicate that tests a node against all constraints. An invalid constraint or unknown
 * key matches no node.
 */
export function compileConstraints(constraints: readonly string[] = []): NodePredicate {
  const tests = constraints.map((text): NodePredicate => {
    const constraint = parseConstraint(text);
    return "error" in constraint ? () => false : compileConstraint(constraint);
  });
  return (node) => tests.every((test) => test(node));
}

/** Builds a predicate that tests a node against the constraints and the node selectors. */
export function compilePlacement(placement: PlacementRules): NodePredicate {
  const meetsConstraints = compileConstraints(placement.Constraints);
  return (node) => meetsConstraints(node) && matchesNodeSelectors(placement, node);
}

const NODE_LABEL = "node.labels.";
const ENGINE_LABEL = "engine.labels.";

/** Returns the node labels that the constraints and the node selectors read. */
export function listConstrainedLabels({ Constraints, NodeSelectors }: PlacementRules): string[] {
  const constrained = Constraints.map((text) => parseConstraint(text)).flatMap((constraint) =>
    "error" in constraint || !constraint.key.toLowerCase().startsWith(NODE_LABEL)
      ? []
      : constraint.key.slice(NODE_LABEL.length),
  );
  return [...constrained, ...NodeSelectors.flat().map(({ Key }) => Key)];
}

function compileConstraint({ key, equal, value }: PlacementConstraint): NodePredicate {
  // Values are case-insensitive; label names are case-sensitive.
  const expected = value.toLowerCase();
  const is =
    (actual: (node: NodeRow) => string | undefined): NodePredicate =>
    (node) =>
      ((actual(node) ?? "").toLowerCase() === expected) === equal;
  const name = key.toLowerCase();
  const label = key.slice((name.startsWith(NODE_LABEL) ? NODE_LABEL : ENGINE_LABEL).length);
  if (name.startsWith(NODE_LABEL)) return is(({ spec }) => spec.Labels[label]);
  if (name.startsWith(ENGINE_LABEL))
    return is(({ description }) => description?.Engine.Labels?.[label]);
  switch (name) {
    case "node.id":
      return is(({ id }) => id);
    case "node.hostname":
      return is(({ description }) => description?.Hostname);
    case "node.role":
      return is(({ spec }) => spec.Role);
    case "node.platform.os":
      return is(({ description }) => description?.Platform.OS);
    case "node.platform.arch":
      return is(({ description }) => description?.Platform.Architecture);
    case "node.ip":
      return ({ status }) => isWithin(status.address, expected) === equal;
    default:
      return () => false;
  }
}

/** Returns whether an address equals the given IP or is in the given CIDR range. */
function isWithin(address: string, expected: string): boolean {
  const [one, range] = [parseSubnet(address), parseSubnet(expected)];
  return one !== undefined && range !== undefined && containsSubnet(range, one);
}
