import type { FileSystem } from "../../lib/platform/index.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import {
  DEAD_SERVER_TIMEOUT_MS,
  SERVER_FAILURE_TIMEOUT_MS,
  type ServerAclSettings,
  type ServerSettings,
} from "../../server/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { CONSUL_VERSION } from "./version.ts";

/** Extracts the server module's settings from the runtime configuration. */
export function buildServerSettings(
  config: RuntimeConfig,
  {
    id,
    files,
    replicationToken,
    issuedToken,
  }: Pick<ServerSettings, "id"> & {
    readonly files: FileSystem;
    readonly replicationToken: () => string;
    readonly issuedToken?: string | undefined;
  },
): ServerSettings {
  return {
    id,
    nodeName: config.nodeName,
    datacenter: config.datacenter,
    version: CONSUL_VERSION,
    sessionTtlMinMs: config.sessionTtlMinMs,
    defaultQueryTimeMs: config.defaultQueryTimeMs,
    maxQueryTimeMs: config.maxQueryTimeMs,
    rpcHoldTimeoutMs: config.rpcHoldTimeoutMs,
    schedulesBackups: config.backup.directory !== "" || config.backup.repository !== "",
    runsExternalChecks: config.agent.externalChecks,
    initialSnapshot: config.migration.snapshot,
    autopilot: config.autopilot,
    coordinatePeriodMs: config.gossip.coordinates.flushMs,
    failedAfterMs: SERVER_FAILURE_TIMEOUT_MS,
    deadAfterMs: DEAD_SERVER_TIMEOUT_MS,
    autoConfigAuth: config.autoConfig.authorization,
    bootstrapConfigEntries: config.bootstrapConfigEntries,
    storeQuotaBytes: config.limits.storeQuotaBytes,
    kvPrefixQuotaBytes: config.limits.kvPrefixQuotaBytes,
    journalValues: config.access.journalValues,
    access: {
      ...accessSettings(config, files),
      replicationToken,
      isFoundingToken: issuedToken === config.access.tokens.master,
    },
  };
}

function accessSettings(
  { access, datacenter, primaryDatacenter, dataDir }: RuntimeConfig,
  files: FileSystem,
): ServerAclSettings {
  const {
    enabled,
    defaultPolicy,
    enableKeyListPolicy: needsKeyList,
    enableHostPolicy: needsHost,
    replicatesTokens,
    tokens,
  } = access;
  const primary =
    replicatesTokens && primaryDatacenter !== datacenter ? primaryDatacenter : undefined;
  const masterToken = tokens.master === "" || primary !== undefined ? undefined : tokens.master;
  const reset = dataDir === "" ? undefined : openAclResetFile(files, dataDir);
  return {
    enabled,
    defaultPolicy,
    needsKeyList,
    needsHost,
    datacenter,
    masterToken,
    primary,
    reset,
  };
}

/**
 * Accesses the ACL bootstrap reset file in the leader's data directory. As in Consul, it contains
 * the reset index that allows one more bootstrap.
 */
export function openAclResetFile(
  files: FileSystem,
  dataDir: string,
): { read(): Promise<number | undefined>; remove(): Promise<void> } {
  const path = `${dataDir}/acl-bootstrap-reset`;
  return {
    async read() {
      const text = decodeText((await files.read(path)) ?? Buffer.alloc(0), path).trim();
      return /^\d+$/.test(text) ? Number(text) : undefined;
    },
    remove: () => files.remove(path),
  };
}
