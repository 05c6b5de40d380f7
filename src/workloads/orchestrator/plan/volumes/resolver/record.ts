// Describes where a slot's data is, as determined by the resolver.

import { type Explanation, explain } from "../../../../../model/index.ts";
import {
  type NodeRow,
  toVolumeNodeRef,
  type VolumeNodeRef,
} from "../../../../../model/workload/index.ts";
import { MAX_NODES_IN_EXPLANATION } from "../../limits.ts";
import type { DataHolder } from "./holders.ts";

export type SlotRecord =
  | { readonly kind: "bound"; readonly node: VolumeNodeRef }
  /** The slot has no data on any node. */
  | { readonly kind: "new" }
  | SlotDoubt;

/** The slot must wait for a node's report or an operator's choice. `error` names the candidates. */
export interface SlotDoubt {
  readonly kind: "in-doubt";
  readonly error: Explanation;
  readonly remedies: readonly Explanation[];
}

export function doubt(error: Explanation, ...remedies: readonly Explanation[]): SlotDoubt {
  return { kind: "in-doubt", error, remedies };
}

export function describeSilence(nodes: readonly NodeRow[], name: string): SlotDoubt {
  return doubt(
    explain("awaits-inventory", {
      text: listHostnames(nodes.map((node) => ({ node }))),
      volume: name,
    }),
    explain("fix-start-agent"),
    explain("fix-skip-wait", { command: `kvorum volume adopt --empty --node NODE ${name}` }),
  );
}

export function toRef({ node }: DataHolder): VolumeNodeRef {
  return toVolumeNodeRef(node.id, node);
}

export function listHostnames(holders: readonly DataHolder[]): string {
  const names = holders.map((holder) => toRef(holder).hostname).sort();
  const more = names.length - MAX_NODES_IN_EXPLANATION;
  return `${names.slice(0, MAX_NODES_IN_EXPLANATION).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}
