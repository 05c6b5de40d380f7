import { openDataFolder } from "../../cluster/storage/index.ts";
import { formatJoinToken } from "../../lib/pki/index.ts";
import { asOwnerOf, type Platform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { NetInterface, RuntimeConfig } from "../config/index.ts";
import { checkFree, type ManagerAddresses, managerAddresses } from "./addresses.ts";
import { foundingMembership } from "./founder.ts";
import { usesSwarmIdentity } from "./identity.ts";
import { MembershipFile } from "./membership.ts";
import { Refusal } from "./refusal.ts";

export interface PrepareRequest {
  /** As the agent will have it. */
  readonly config: RuntimeConfig;
  readonly platform: Pick<Platform, "clock" | "random" | "files">;
  readonly interfaces: readonly NetInterface[];
  /** As `swarm init` has them. */
  readonly listen: string;
  readonly advertise: string;
  readonly accessToken: string;
}

export interface PreparedCluster {
  readonly joinTokens: { readonly worker: string; readonly manager: string };
  /** `ip:port` at which the agent will take newcomers in. */
  readonly address: string;
}

/**
 * Does what `POST /swarm/init` does for an agent that does not run yet: it begins the cluster when it is started with this data directory. Rejects with `config`
 * for addresses that cannot be used and for a data directory that belongs to a cluster, with `disk` for one in use.
 */
export async function prepareCluster({ config, platform, interfaces, listen, advertise, accessToken }: PrepareRequest): Promise<PreparedCluster> {
  const { dataDir, advertiseAddr } = config;
  const addresses = await freeAddresses({ listen, advertise, own: advertiseAddr, interfaces });
  return asOwnerOf(dataDir, () => writeMembership({ config, platform, accessToken }, addresses));
}

async function writeMembership(
  { config, platform, accessToken }: Pick<PrepareRequest, "config" | "platform" | "accessToken">,
  addresses: ManagerAddresses,
): Promise<PreparedCluster> {
  const { dataDir, datacenter } = config;
  await using folder = await openDataFolder({ platform, folder: dataDir });
  const file = new MembershipFile(platform.files, dataDir);
  const isUsed = (await file.read()) !== undefined || (await platform.files.list(`${dataDir}/raft`)).length > 0;
  if (isUsed) throw new KvorumError("config", `Data directory ${JSON.stringify(dataDir)} belongs to a cluster already`);
  const cluster = { datacenter, options: {}, secured: usesSwarmIdentity({ config }), accessToken };
  const agentId = await folder.nodeId(undefined);
  const { clock, random } = platform;
  const membership = await foundingMembership({ ...cluster, agentId, addresses, availability: "active", now: clock.wall(), random });
  await file.write(membership);
  const { authority, joinSecrets } = membership.founding;
  const tokenOf = (role: "worker" | "manager"): string => formatJoinToken(authority.certificate, joinSecrets[role]);
  return { joinTokens: { worker: tokenOf("worker"), manager: tokenOf("manager") }, address: addresses.advertise };
}

async function freeAddresses(asked: Parameters<typeof managerAddresses>[0]): Promise<ManagerAddresses> {
  try {
    const addresses = managerAddresses(asked);
    await checkFree(addresses.listen);
    return addresses;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    throw new KvorumError("config", error.message, { cause: error });
  }
}
