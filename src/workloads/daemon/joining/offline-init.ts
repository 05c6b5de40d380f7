import { openDataDirectory } from "../../../cluster/storage/index.ts";
import type { NetInterface, RuntimeConfig } from "../../../daemon/config/index.ts";
import { MembershipFile } from "../../../daemon/lifecycle/membership.ts";
import { formatJoinToken } from "../../../lib/pki/index.ts";
import { type Platform, runAsDirectoryOwner } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { assertCanListen, type ManagerAddresses, resolveManagerAddresses } from "../addresses.ts";
import { SwarmRequestError } from "../errors.ts";
import { usesSwarmIssuedCertificate } from "../identity.ts";
import { createBootstrapMembership } from "./bootstrap-membership.ts";

export interface OfflineClusterInitOptions {
  /** The configuration that the agent will run with. */
  readonly config: RuntimeConfig;
  readonly platform: Pick<Platform, "clock" | "random" | "files">;
  readonly interfaces: readonly NetInterface[];
  /** The listen and advertise addresses, in the format that `swarm init` accepts. */
  readonly listen: string;
  readonly advertise: string;
  readonly accessToken: string;
}

export interface OfflineClusterInitResult {
  readonly joinTokens: { readonly worker: string; readonly manager: string };
  /** The `ip:port` at which the agent will accept join requests. */
  readonly address: string;
}

/**
 * Performs `swarm init` offline: the agent bootstraps the cluster when it starts with this data
 * directory. Rejects with code `config` if the addresses are unusable or the directory already
 * belongs to a cluster, and with `disk` if it is in use.
 */
export async function initClusterOffline({
  config,
  platform,
  interfaces,
  listen,
  advertise,
  accessToken,
}: OfflineClusterInitOptions): Promise<OfflineClusterInitResult> {
  const { dataDir, advertiseAddr } = config;
  const addresses = await resolveAvailableAddresses({
    listen,
    advertise,
    own: advertiseAddr,
    interfaces,
  });
  return runAsDirectoryOwner(dataDir, () =>
    writeMembership({ config, platform, accessToken }, addresses),
  );
}

async function writeMembership(
  {
    config,
    platform,
    accessToken,
  }: Pick<OfflineClusterInitOptions, "config" | "platform" | "accessToken">,
  addresses: ManagerAddresses,
): Promise<OfflineClusterInitResult> {
  const { dataDir, datacenter } = config;
  await using directory = await openDataDirectory({ platform, directory: dataDir });
  const file = new MembershipFile(platform.files, dataDir);
  const isUsed =
    (await file.read()) !== undefined || (await platform.files.list(`${dataDir}/raft`)).length > 0;
  if (isUsed)
    throw new KvorumError(
      "config",
      `Data directory ${JSON.stringify(dataDir)} belongs to a cluster already`,
    );
  const cluster = {
    datacenter,
    options: {},
    secured: usesSwarmIssuedCertificate({ config }),
    accessToken,
  };
  const agentId = await directory.nodeId(undefined);
  const { clock, random } = platform;
  const membership = await createBootstrapMembership({
    ...cluster,
    agentId,
    addresses,
    availability: "active",
    now: clock.wall(),
    random,
  });
  await file.write(membership);
  const { authority, joinSecrets } = membership.founding;
  const formatToken = (role: "worker" | "manager"): string =>
    formatJoinToken(authority.certificate, joinSecrets[role]);
  return {
    joinTokens: { worker: formatToken("worker"), manager: formatToken("manager") },
    address: addresses.advertise,
  };
}

async function resolveAvailableAddresses(
  request: Parameters<typeof resolveManagerAddresses>[0],
): Promise<ManagerAddresses> {
  try {
    const addresses = resolveManagerAddresses(request);
    await assertCanListen(addresses.listen);
    return addresses;
  } catch (error) {
    if (!(error instanceof SwarmRequestError)) throw error;
    throw new KvorumError("config", error.message, { cause: error });
  }
}
