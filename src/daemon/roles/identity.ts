import type { Rpc } from "../../cluster/rpc/index.ts";
import { openDataFolder } from "../../cluster/storage/index.ts";
import { createRequest, isDue } from "../../lib/pki/index.ts";
import type { Clock, Logger } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asNodeId, type NodeId } from "../../lib/util/ids.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { newUuid } from "../../server/index.ts";
import type { AgentIdentity } from "./agent-security.ts";
import { RENEWAL_AGAIN_MS } from "./limits.ts";
import type { NodeOptions, RunningClient } from "./options.ts";
import { runRenewalLoop } from "./renewal.ts";
import type { ServerList } from "./server-list.ts";

/** Makes a key and has a server sign its certificate. Rejects as `RunningClient.requestIdentity` does. */
export async function requestIdentity(rpc: Rpc, servers: ServerList): Promise<AgentIdentity> {
  const { request, key } = await createRequest();
  let fault: unknown = new KvorumError("unavailable", "No server is known");
  for (const { address } of servers.all) {
    try {
      return { ...(await rpc.requestCertificate(address, request)), key };
    } catch (error) {
      fault = error;
    }
  }
  throw fault;
}

/** Gets a certificate from the servers, and another before it ends. `auto_encrypt.tls` */
export async function keepIdentity(
  client: RunningClient,
  { clock, logger, store }: { readonly clock: Clock; readonly logger: Logger; readonly store: (identity: AgentIdentity) => Promise<void> },
  signal: AbortSignal,
): Promise<void> {
  // Read each time: a rotation of the authority replaces the certificate too, perhaps by one with a shorter life.
  const isNeeded = (): boolean => client.identity === undefined || isDue(client.identity.certificate, clock.wall());
  const renew = async (): Promise<void> => {
    if (client.knownServers() === 0) return;
    const identity = await client.requestIdentity();
    await client.identify(identity);
    await store(identity);
    logger.info("Got a certificate from the servers", { agent: client.id });
  };
  const onError = (error: string): void => logger.warn("No certificate from the servers", { error });
  await runRenewalLoop({ clock, isNeeded, renew, retryMs: RENEWAL_AGAIN_MS, onError }, signal);
}

/** Who this agent is: kept in the data directory, which is this process's own. */
export async function agentIdOf({ config, platform, encryption }: Pick<NodeOptions, "config" | "platform" | "encryption">, scope: Scope): Promise<NodeId> {
  const { dataDir, nodeId } = config;
  if (dataDir === "") return asNodeId(nodeId === "" ? newUuid(platform.random) : nodeId.toLowerCase());
  const data = scope.use(await openDataFolder({ platform, folder: dataDir, encryption }));
  return data.nodeId(nodeId === "" ? undefined : nodeId);
}
