import { createHash } from "node:crypto";
import { diffTrees } from "../lib/util/cow-diff.ts";
import type { NodeAddresses } from "../model/workload/index.ts";
import type { WorkloadStateView } from "../server/state/index.ts";

/**
 * Lists the addresses of the cluster's nodes. The digest depends only on the addresses, so agents
 * do not download the list again after a leader change.
 */
export class NodeAddressList {
  #nodes: WorkloadStateView["nodes"] | undefined;
  #list: Required<NodeAddresses> = { digest: "", addresses: [] };

  /**
   * Returns the node addresses and their digest. The addresses are omitted if the caller's `digest`
   * is still current.
   */
  since({ nodes }: Pick<WorkloadStateView, "nodes">, digest: string): NodeAddresses {
    if (this.#hasChanged(nodes)) {
      const unique = new Set([...nodes.entries()].map(([, { status }]) => status.address));
      const addresses = [...unique].filter((address) => address !== "").sort();
      this.#list = {
        digest: createHash("sha256").update(addresses.join()).digest("base64url"),
        addresses,
      };
    }
    this.#nodes = nodes;
    return digest === this.#list.digest ? { digest } : this.#list;
  }

  #hasChanged(nodes: WorkloadStateView["nodes"]): boolean {
    if (this.#nodes === undefined) return true;
    if (this.#nodes === nodes) return false;
    for (const { before, after } of diffTrees(this.#nodes, nodes))
      if (before?.status.address !== after?.status.address) return true;
    return false;
  }
}
