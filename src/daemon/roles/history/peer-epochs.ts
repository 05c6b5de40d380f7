import { type Lineage, lineageSchema } from "../../../cluster/raft/index.ts";
import type { RpcTransport } from "../../../cluster/rpc/index.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";

export interface PeerEpoch {
  readonly name: string;
  readonly address: string;
  readonly epoch: string;
  readonly lineage?: Lineage;
  readonly rivalEpochs: readonly string[];
  readonly isLeader: boolean;
}

/**
 * Asks servers for their epochs, and omits those that do not respond or serve no log. A gossip tag
 * is only a hint, because it can be out of date and any member can set one.
 */
export async function fetchEpochs(
  rpc: RpcTransport,
  servers: readonly Parameters<RpcTransport["call"]>[0][],
): Promise<PeerEpoch[]> {
  const answers = await Promise.all(
    servers.map((server) => rpc.call(server, "Status.Server", {}).catch(ignoreOperationalError)),
  );
  return answers.flatMap((stats) => {
    if (stats === undefined || stats.lastIndex === 0 || stats.condition?.kind === "replaced")
      return [];
    const { name, address, epoch = "", lineage, raft, rivalEpochs = [] } = stats;
    return {
      name,
      address,
      epoch,
      rivalEpochs,
      isLeader: raft?.role === "leader",
      ...(lineage !== undefined && { lineage: lineageSchema(lineage, "lineage") }),
    };
  });
}
