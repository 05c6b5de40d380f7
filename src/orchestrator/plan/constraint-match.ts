import { contains, parseSubnet } from "../../lib/util/subnet.ts";
import type { NodeRow } from "../../model/index.ts";
import { type Constraint, parseConstraint } from "./constraint.ts";

export type NodeTest = (node: NodeRow) => boolean;

/** Whether a node meets all constraints. One that cannot be read or asks for something unknown is met by none. */
export function constraintTest(constraints: readonly string[] = []): NodeTest {
  const tests = constraints.map((text): NodeTest => {
    const constraint = parseConstraint(text);
    return "fault" in constraint ? () => false : testOf(constraint);
  });
  return (node) => tests.every((test) => test(node));
}

const NODE_LABEL = "node.labels.";
const ENGINE_LABEL = "engine.labels.";

function testOf({ key, equal, value }: Constraint): NodeTest {
  // Values are compared without case, names of labels with it.
  const wanted = value.toLowerCase();
  const is =
    (actual: (node: NodeRow) => string | undefined): NodeTest =>
    (node) =>
      ((actual(node) ?? "").toLowerCase() === wanted) === equal;
  const name = key.toLowerCase();
  const label = key.slice((name.startsWith(NODE_LABEL) ? NODE_LABEL : ENGINE_LABEL).length);
  if (name.startsWith(NODE_LABEL)) return is(({ spec }) => spec.Labels[label]);
  if (name.startsWith(ENGINE_LABEL)) return is(({ description }) => description?.Engine.Labels?.[label]);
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
      return ({ status }) => isWithin(status.address, wanted) === equal;
    default:
      return () => false;
  }
}

/** Whether an address is the one named, or of the network named as `10.1.0.0/16`. */
function isWithin(address: string, wanted: string): boolean {
  const [one, range] = [parseSubnet(address), parseSubnet(wanted)];
  return one !== undefined && range !== undefined && contains(range, one);
}
