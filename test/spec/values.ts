// The values of spec/raft.qnt, and their conversion from the types of the Raft core.
import type {
  RaftConfiguration,
  RaftLogEntry,
  RaftRole,
} from "../../src/cluster/raft/core/index.ts";

/** A value of a sum type, such as `Ack(3)` or `Noop`. */
interface Variant {
  readonly variant: string;
  readonly value?: Value;
}

/** An array is a Quint list, and a plain object is a record. */
export type Value =
  | number
  | string
  | Variant
  | Set<Value>
  | Value[]
  | { readonly [field: string]: Value };

/** One action or comparison of a trace: the name of its definition, and its arguments. */
export type Step = readonly [name: string, ...args: Value[]];

export function isVariant(value: Value): value is Variant {
  return typeof value === "object" && "variant" in value;
}

/** Formats a step as a Quint expression. */
export function formatStep([name, ...args]: Step): string {
  return `${name}(${args.map(formatValue).join(", ")})`;
}

function formatValue(value: Value): string {
  if (typeof value !== "object") return JSON.stringify(value);
  if (isVariant(value))
    return value.value === undefined ? value.variant : formatStep([value.variant, value.value]);
  if (value instanceof Set) return formatStep(["Set", ...value]);
  if (Array.isArray(value)) return `[${value.map(formatValue).join(", ")}]`;
  const fields = Object.entries(value).map(([name, field]) => `${name}: ${formatValue(field)}`);
  return `{ ${fields.join(", ")} }`;
}

export function toPosition(position?: { readonly term: number; readonly index: number }): Value {
  return { term: position?.term ?? 0, index: position?.index ?? 0 };
}

export function toConfig({ servers }: RaftConfiguration): Value {
  const listIds = (suffrage: string): string[] =>
    servers.filter((server) => server.suffrage === suffrage).map(({ id }) => id);
  return { voters: new Set(listIds("voter")), learners: new Set(listIds("learner")) };
}

/** The commands of a trace are decimal numbers. */
export function toCommand(data: Uint8Array): number {
  return Number(Buffer.from(data).toString());
}

export function toEntry(entry: RaftLogEntry): Value {
  const { term } = entry;
  switch (entry.kind) {
    case "noop":
      return { term, content: { variant: "Noop" } };
    case "command":
      return { term, content: { variant: "Command", value: toCommand(entry.data) } };
    case "config":
      return { term, content: { variant: "Members", value: toConfig(entry.configuration) } };
  }
}

/** A pre-candidate has changed nothing, so it is a follower in the specification. */
export function toRole(role: RaftRole): Variant {
  if (role === "leader") return { variant: "Leader" };
  return { variant: role === "candidate" ? "Candidate" : "Follower" };
}
