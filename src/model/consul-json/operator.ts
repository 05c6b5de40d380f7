import { durationToMs, formatDurationMs } from "../../lib/util/duration.ts";
import { type JsonValue, quoteJson } from "../../lib/util/json.ts";
import type { AutopilotConfig, OperatorHealth, RaftConfigurationInfo } from "../operator.ts";
import { decodeJson, goBool, goDuration, goString, goStruct, raftIndexField } from "./go-struct.ts";
import { writeJsonList } from "./write.ts";

/** Encodes the `operator/raft/configuration` response. */
export function writeRaftConfiguration(info: RaftConfigurationInfo): string {
  const servers = writeJsonList(
    info.servers,
    (server) =>
      `{"ID":${quoteJson(server.id)},"Node":${quoteJson(server.node)},"Address":${quoteJson(server.address)},"Leader":${server.leader},"ProtocolVersion":${quoteJson(server.protocolVersion)},"Voter":${server.voter}}`,
  );
  return `{"Servers":${servers},"Index":${info.index}}`;
}

/** Encodes the `operator/autopilot/configuration` response. */
export function writeAutopilotConfig(config: AutopilotConfig): string {
  return `{"CleanupDeadServers":${config.cleanupDeadServers},"LastContactThreshold":"${formatDurationMs(config.lastContactThresholdMs)}","MaxTrailingLogs":${config.maxTrailingLogs},"MinQuorum":${config.minQuorum},"ServerStabilizationTime":"${formatDurationMs(config.serverStabilizationTimeMs)}","RedundancyZoneTag":${quoteJson(config.redundancyZoneTag)},"DisableUpgradeMigration":${config.disableUpgradeMigration},"UpgradeVersionTag":${quoteJson(config.upgradeVersionTag)},"CreateIndex":${config.createIndex},"ModifyIndex":${config.modifyIndex}}`;
}

/** Encodes the `operator/autopilot/health` response. */
export function writeOperatorHealth(health: OperatorHealth): string {
  const servers = writeJsonList(
    health.servers,
    (server) =>
      `{"ID":${quoteJson(server.id)},"Name":${quoteJson(server.name)},"Address":${quoteJson(server.address)},"SerfStatus":"${server.serfStatus}","Version":${quoteJson(server.version)},"Leader":${server.leader},"LastContact":"${formatDurationMs(server.lastContactMs)}","LastTerm":${server.lastTerm},"LastIndex":${server.lastIndex},"Healthy":${server.healthy},"Voter":${server.voter},"StableSince":${quoteJson(server.stableSince)}}`,
  );
  return `{"Healthy":${health.healthy},"FailureTolerance":${health.failureTolerance},"Servers":${servers}}`;
}

const autopilotBody = goStruct("api.AutopilotConfiguration", {
  CleanupDeadServers: goBool,
  LastContactThreshold: goDuration,
  MaxTrailingLogs: raftIndexField,
  MinQuorum: raftIndexField,
  ServerStabilizationTime: goDuration,
  RedundancyZoneTag: goString,
  DisableUpgradeMigration: goBool,
  UpgradeVersionTag: goString,
  CreateIndex: raftIndexField,
  ModifyIndex: raftIndexField,
});

/**
 * Decodes an `operator/autopilot/configuration` body. Omitted fields become zero. Throws
 * `JsonDecodeError`.
 */
export function decodeAutopilotConfig(
  body: JsonValue,
): Omit<AutopilotConfig, "createIndex" | "modifyIndex"> {
  const decoded = decodeJson(autopilotBody, body);
  return {
    cleanupDeadServers: decoded.CleanupDeadServers,
    lastContactThresholdMs: durationToMs(decoded.LastContactThreshold),
    maxTrailingLogs: decoded.MaxTrailingLogs,
    minQuorum: decoded.MinQuorum,
    serverStabilizationTimeMs: durationToMs(decoded.ServerStabilizationTime),
    redundancyZoneTag: decoded.RedundancyZoneTag,
    disableUpgradeMigration: decoded.DisableUpgradeMigration,
    upgradeVersionTag: decoded.UpgradeVersionTag,
  };
}

const keyringBody = goStruct("agent.keyringArgs", {
  Key: goString,
  Token: goString,
  RelayFactor: raftIndexField,
  LocalOnly: goBool,
});

/** Returns the key from an `operator/keyring` body. Throws `JsonDecodeError`. */
export function decodeKeyringKey(body: JsonValue): string {
  return decodeJson(keyringBody, body).Key;
}
