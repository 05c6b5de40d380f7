import type { RaftConfigurationServer } from "../../cluster/raft/index.ts";
import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { ServerContext } from "../context.ts";
import { VERSION_NEGOTIATION_TIMEOUT_MS, VERSION_POLL_MS } from "../limits.ts";
import {
  deriveEpochId,
  EPOCH_LOG_VERSION,
  encodeCommand,
  FIRST_EXPLICIT_LOG_VERSION,
  LOG_VERSION,
} from "../state/index.ts";
import { generateUuid } from "../uuid.ts";
import type { LeaderTask } from "./tasks.ts";

/** Polls the servers in the background, and raises the cluster version once all are upgraded. */
export function raiseClusterVersion(context: ServerContext, term: Scope): void {
  const { logVersions, logger, platform, state } = context;
  if (state.clusterVersion >= LOG_VERSION) return logVersions.endNegotiation();
  term.spawn("version negotiation deadline", async (signal) => {
    await sleepUnlessAborted(platform.clock, VERSION_NEGOTIATION_TIMEOUT_MS, signal);
    if (!signal.aborted) logVersions.endNegotiation();
  });
  term.spawn("cluster version", async (signal) => {
    while (!signal.aborted && state.clusterVersion < LOG_VERSION) {
      try {
        await negotiate(context, signal);
      } catch (error) {
        crashOnBug(error);
        logger.debug("Failed to determine the cluster version", { error });
      }
      await sleepUnlessAborted(platform.clock, VERSION_POLL_MS, signal);
    }
  });
}

/** Wraps a leader task so that it starts only after the cluster supports log version `since`. */
export function gateTaskOnLogVersion(
  context: ServerContext,
  since: number,
  duty: LeaderTask,
): LeaderTask {
  const { logVersions, logger, platform } = context;
  const startLater = async (term: Scope, signal: AbortSignal): Promise<void> => {
    while (!signal.aborted) {
      await sleepUnlessAborted(platform.clock, VERSION_POLL_MS, signal);
      if (signal.aborted || logVersions.common < since) continue;
      try {
        return await duty.start(term);
      } catch (error) {
        crashOnBug(error);
        logger.warn("Failed to start a leader task; retrying", { duty: duty.name, error });
      }
    }
  };
  return {
    name: duty.name,
    async start(term) {
      await logVersions.negotiation;
      if (term.closed) return;
      if (logVersions.common >= since) return duty.start(term);
      logger.info("Leader task is waiting until all servers are upgraded", { duty: duty.name });
      term.spawn(duty.name, (signal) => startLater(term, signal));
    },
  };
}

/**
 * Queries every server's log version and raises the cluster version to the lowest one. Rejects if
 * any server does not respond. Earlier responses are not reused, because a server may have been
 * downgraded.
 */
async function negotiate(context: ServerContext, signal: AbortSignal): Promise<void> {
  const { logVersions, logger, raft, state } = context;
  const { configuration, configurationIndex, peers } = raft.status();
  // A removed server receives entries until it learns of its removal, and it may not support the
  // new log version.
  if (peers.some((peer) => !configuration.servers.some(({ id }) => id === peer.id))) return;
  const versions = await Promise.all(
    configuration.servers.map((server) => queryVersion(context, server)),
  );
  if (signal.aborted || raft.status().configurationIndex !== configurationIndex) return;
  const version = Math.min(LOG_VERSION, ...versions);
  logVersions.setReported(version);
  if (version >= FIRST_EXPLICIT_LOG_VERSION && version > state.clusterVersion) {
    const epoch = deriveEpochId(generateUuid(context.platform.random));
    const body = version >= EPOCH_LOG_VERSION ? { version, epoch } : { version };
    await raft.propose(encodeCommand({ type: "version.raise", body }, version));
    logger.info("Cluster version raised", { version });
  }
  if (!signal.aborted) logVersions.endNegotiation();
}

async function queryVersion(
  { rpc, settings }: ServerContext,
  { id, address }: RaftConfigurationServer,
): Promise<number> {
  if (id === settings.id) return settings.logVersion ?? LOG_VERSION;
  const { logVersion = 0 } = await rpc.call({ id, address }, "Status.Server", {});
  return logVersion;
}
