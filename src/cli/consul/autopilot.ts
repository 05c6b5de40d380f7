import { formatDuration } from "../../lib/util/duration.ts";
import {
  asJsonObject,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  writeJson,
} from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failAs, failCommand, printResult, runWithClient } from "../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";

const PATH = "/v1/operator/autopilot/configuration";
const QUERY_ERROR_PREFIX = "Error querying Autopilot configuration";

/** Maps flags to fields of the API object, in display order. */
const SETTINGS: readonly (FlagSpec & { readonly member: string })[] = [
  {
    member: "CleanupDeadServers",
    name: "cleanup-dead-servers",
    kind: "boolValue",
    value: "true|false",
    help: "Whether failed servers are removed automatically.",
  },
  {
    member: "LastContactThreshold",
    name: "last-contact-threshold",
    kind: "duration",
    value: "200ms",
    help: "Maximum time without contact with the leader before a server is considered unhealthy.",
  },
  {
    member: "MaxTrailingLogs",
    name: "max-trailing-logs",
    kind: "uint",
    value: "value",
    help: "Maximum number of log entries a server may trail the leader before it is considered unhealthy.",
  },
  {
    member: "MinQuorum",
    name: "min-quorum",
    kind: "uint",
    value: "value",
    help: "Minimum number of servers to keep when removing failed servers.",
  },
  {
    member: "ServerStabilizationTime",
    name: "server-stabilization-time",
    kind: "duration",
    value: "10s",
    help: "How long a new server must be healthy before it becomes a voter.",
  },
  {
    member: "RedundancyZoneTag",
    name: "redundancy-zone-tag",
    kind: "string",
    mayBeEmpty: true,
    value: "value",
    help: "Consul Enterprise setting. It is stored but has no effect.",
  },
  {
    member: "DisableUpgradeMigration",
    name: "disable-upgrade-migration",
    kind: "boolValue",
    value: "true|false",
    help: "Consul Enterprise setting. It is stored but has no effect.",
  },
  {
    member: "UpgradeVersionTag",
    name: "upgrade-version-tag",
    kind: "string",
    mayBeEmpty: true,
    value: "value",
    help: "Consul Enterprise setting. It is stored but has no effect.",
  },
];

export const autopilotGetConfigCommand: Command = {
  usage: "operator autopilot get-config [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Shows autopilot's settings.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [JSON_FORMAT_FLAG],
  run: runWithClient(QUERY_ERROR_PREFIX, async (client, flags, terminal) => {
    const config = await client.json("GET", PATH, { query: client.readQuery });
    const lines = SETTINGS.map(({ member, kind }) => {
      const value = asJsonObject(config)[member];
      return `${member} = ${kind === "string" ? JSON.stringify(value ?? "") : (value ?? 0)}`;
    });
    return printResult({ flags, terminal }, config, lines);
  }),
};

export const autopilotSetConfigCommand: Command = {
  usage: "operator autopilot set-config [options]",
  writes: true,
  help: "Updates the specified autopilot settings.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: SETTINGS.map((flag) => ({ ...flag, full: true })),
  run: runWithClient(QUERY_ERROR_PREFIX, async (client, flags, terminal) => {
    const config = await client.json("GET", PATH);
    if (!isJsonObject(config)) return failCommand(terminal, `${QUERY_ERROR_PREFIX}: not an object`);
    const query = { cas: String(config["ModifyIndex"] ?? 0) };
    const response = await client
      .ask("PUT", PATH, { query, body: writeJson(applyFlags(config, flags)) })
      .catch(failAs("Error setting Autopilot configuration"));
    if (!response.body.toString().includes("true"))
      return failCommand(
        terminal,
        "Configuration could not be atomically updated, please try again",
      );
    terminal.print("Configuration updated!");
    return 0;
  }),
};

function applyFlags(config: JsonObject, flags: FlagSet): JsonObject {
  const overrides = SETTINGS.flatMap(({ member, name, kind }): [string, JsonValue][] => {
    if (!flags.has(name)) return [];
    if (kind === "string") return [[member, flags.string(name)]];
    if (kind === "boolValue") return [[member, flags.bool(name)]];
    const value = flags.big(name) ?? 0n;
    return [[member, kind === "duration" ? formatDuration(value) : Number(value)]];
  });
  return { ...config, ...Object.fromEntries(overrides) };
}
