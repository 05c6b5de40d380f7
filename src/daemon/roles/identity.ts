import type { RpcTransport } from "../../cluster/rpc/index.ts";
import { openDataDirectory } from "../../cluster/storage/index.ts";
import { createCsr, isRenewalDue } from "../../lib/pki/index.ts";
import type { Clock, JobSupervisor, Logger } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asNodeId, type NodeId } from "../../lib/util/ids.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { generateUuid } from "../../server/index.ts";
import type { AgentIdentity } from "./agent-security.ts";
import { runRenewalLoop } from "./certificates/renewal.ts";
import { CERTIFICATE_RENEWAL_RETRY_MS } from "./limits.ts";
import type { NodeOptions, RunningClient } from "./options.ts";
import type { ServerList } from "./server-list.ts";

/**
 * Generates a key and requests a certificate for it from each server in turn. Rejects with code
 * `permission-denied` if the servers refuse, or with `unavailable` if none responds.
 */
export async function requestAgentCertificate(
  rpc: RpcTransport,
  servers: ServerList,
): Promise<AgentIdentity> {
  const { request, key } = await createCsr();
  let lastError: unknown = new KvorumError("unavailable", "No server is known");
  for (const { address } of servers.all) {
    try {
      return { ...(await rpc.requestCertificate(address, request)), key };
    } catch (error) {
      lastError = error;
    }
  }
  throw lastError;
}

/** Obtains a certificate from the servers and renews it before it expires (`auto_encrypt.tls`). */
export async function runCertificateRenewal(
  client: RunningClient,
  {
    clock,
    jobs,
    logger,
    store,
  }: {
    readonly clock: Clock;
    readonly jobs: JobSupervisor;
    readonly logger: Logger;
    readonly store: (identity: AgentIdentity) => Promise<void>;
  },
  signal: AbortSignal,
): Promise<void> {
  // Read the certificate again each time, because a CA rotation may replace it with one that
  // expires sooner.
  const isNeeded = (): boolean =>
    client.identity === undefined || isRenewalDue(client.identity.certificate, clock.wall());
  const renew = async (): Promise<boolean> => {
    if (client.knownServers() === 0) return false;
    const identity = await client.requestIdentity();
    await client.identify(identity);
    await store(identity);
    logger.info("Received a certificate from the servers", { agent: client.id });
    return true;
  };
  const onError = (error: string): void =>
    logger.warn("Failed to get a certificate from the servers", { error });
  await runRenewalLoop(
    { clock, jobs, isNeeded, renew, maxRetryMs: CERTIFICATE_RENEWAL_RETRY_MS, onError },
    signal,
  );
}

/**
 * Returns this agent's node ID, which is stored in the data directory. Holds the directory lock
 * until `scope` closes.
 */
export async function loadAgentId(
  { config, platform, encryption }: Pick<NodeOptions, "config" | "platform" | "encryption">,
  scope: Scope,
): Promise<NodeId> {
  const { dataDir, nodeId } = config;
  if (dataDir === "")
    return asNodeId(nodeId === "" ? generateUuid(platform.random) : nodeId.toLowerCase());
  const data = scope.use(await openDataDirectory({ platform, directory: dataDir, encryption }));
  return data.nodeId(nodeId === "" ? undefined : nodeId);
}
