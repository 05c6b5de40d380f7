import { formatDuration } from "../../lib/util/duration.ts";
import { isJsonObject, type JsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, reportCommandError, withApiClient } from "../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";

const PATH = "/v1/operator/autopilot/configuration";
const QUERY_ERROR_PREFIX = "Error querying Autopilot configuration";

/** Maps flags to fields of the API object, in display order. */
const SETTINGS: readonly { readonly member: string; readonly flag: FlagSpec }[] = [
  {
    member: "CleanupDeadServers",
    flag: full(
      "cleanup-dead-servers",
      "boolValue",
      "true|false",
      "Whether failed servers are removed automatically.",
    ),
  },
  {
    member: "LastContactThreshold",
    flag: full(
      "last-contact-threshold",
      "duration",
      "200ms",
      "Maximum time without contact with the leader before a server is considered unhealthy.",
    ),
  },
  {
    member: "MaxTrailingLogs",
    flag: full(
      "max-trailing-logs",
      "uint",
      "value",
      "Maximum number of log entries a server may trail the leader before it is considered unhealthy.",
    ),
  },
  {
    member: "MinQuorum",
    flag: full(
      "min-quorum",
      "uint",
      "value",
      "Minimum number of servers to keep when removing failed servers.",
    ),
  },
  {
    member: "ServerStabilizationTime",
    flag: full(
      "server-stabilization-time",
      "duration",
      "10s",
      "How long a new server must be healthy before it becomes a voter.",
    ),
  },
  {
    member: "RedundancyZoneTag",
    flag: full(
      "redundancy-zone-tag",
      "string",
      "value",
      "Consul Enterprise setting. It is stored but has no effect.",
    ),
  },
  {
    member: "DisableUpgradeMigration",
    flag: full(
      "disable-upgrade-migration",
      "boolValue",
      "true|false",
      "Consul Enterprise setting. It is stored but has no effect.",
    ),
  },
  {
    member: "UpgradeVersionTag",
    flag: full(
      "upgrade-version-tag",
      "string",
      "value",
      "Consul Enterprise setting. It is stored but has no effect.",
    ),
  },
];

function full(name: string, kind: FlagSpec["kind"], value: string, help: string): FlagSpec {
  return { name, kind, value, help, full: true };
}

export const autopilotGetConfigCommand: Command = {
  usage: "operator autopilot get-config [options]",
  help: "Shows autopilot's settings.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  run: (flags, terminal) =>
    withApiClient({ flags, terminal, errorPrefix: QUERY_ERROR_PREFIX }, async (client) => {
      const config = await client.json("GET", PATH, { query: client.readQuery });
      for (const { member, flag } of SETTINGS) {
        const value = isJsonObject(config) ? config[member] : undefined;
        terminal.print(
          `${member} = ${flag.kind === "string" ? JSON.stringify(String(value ?? "")) : String(value ?? 0)}`,
        );
      }
      return 0;
    }),
};

export const autopilotSetConfigCommand: Command = {
  usage: "operator autopilot set-config [options]",
  help: "Updates the specified autopilot settings.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: SETTINGS.map(({ flag }) => flag),
  run: (flags, terminal) =>
    withApiClient({ flags, terminal, errorPrefix: QUERY_ERROR_PREFIX }, async (client) => {
      const config = await client.json("GET", PATH);
      if (!isJsonObject(config))
        return failCommand(terminal, `${QUERY_ERROR_PREFIX}: not an object`);
      try {
        const response = await client.ask("PUT", PATH, {
          query: { cas: String(config["ModifyIndex"] ?? 0) },
          body: writeJson(applyFlags(config, flags)),
        });
        if (!response.body.toString().includes("true"))
          return failCommand(
            terminal,
            "Configuration could not be atomically updated, please try again",
          );
      } catch (error) {
        return reportCommandError(error, "Error setting Autopilot configuration", terminal);
      }
      terminal.print("Configuration updated!");
      return 0;
    }),
};

function applyFlags(config: JsonObject, flags: FlagSet): JsonObject {
  const overrides = SETTINGS.flatMap(({ member, flag }): [string, JsonValue][] => {
    const value = flags.values.get(flag.name);
    if (value === undefined || typeof value === "object") return [];
    return [
      [
        member,
        typeof value === "bigint"
          ? flag.kind === "duration"
            ? formatDuration(value)
            : Number(value)
          : value,
      ],
    ];
  });
  return { ...config, ...Object.fromEntries(overrides) };
}
