import { isJsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, failWithUsage, withApiClient } from "../command-helpers.ts";
import { EVENT_FILTER_FLAGS, validateEventFilters } from "../event-filters.ts";

export const eventCommand: Command = {
  usage: "event [options] [payload]",
  writes: true,
  mayBeEmpty: "[payload]",
  argumentMessages: { formatTooMany: () => "Too many command line arguments.", showsHelp: true },
  help: "Fires a custom event to the agents of a datacenter. An event has a name and an optional payload. It is sent by gossip,\nso delivery is not guaranteed.",
  api: CLIENT_FLAGS,
  flags: [{ name: "name", kind: "string", help: "Name of the event." }, ...EVENT_FILTER_FLAGS],
  async run(flags, terminal) {
    const name = flags.string("name");
    if (name === "") return failWithUsage(terminal, eventCommand, "Event name must be specified");
    const error = validateEventFilters(flags);
    if (error !== undefined) return failCommand(terminal, error);
    return withApiClient({ flags, terminal, errorPrefix: "Error firing event" }, async (client) => {
      const query = Object.fromEntries(
        ["node", "service", "tag"].map((filter) => [filter, flags.string(filter) || undefined]),
      );
      const [payload = ""] = flags.rest;
      const fired = await client.json("PUT", `/v1/event/fire/${encodeURIComponent(name)}`, {
        query,
        ...(payload === "" ? {} : { body: payload }),
      });
      terminal.print(`Event ID: ${isJsonObject(fired) ? String(fired["ID"]) : ""}`);
      return 0;
    });
  },
};
