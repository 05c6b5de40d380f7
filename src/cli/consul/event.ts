import { isJsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import { asking, refused, told } from "../asking.ts";
import type { Command } from "../command.ts";
import { patternFault } from "../pattern-fault.ts";
import { refusedWithHelp } from "../usage-fault.ts";

export const fireEvent: Command = {
  usage: "event [options] [payload]",
  help: `Sends an event, a short message, to the agents of a datacenter. It travels by gossip, and delivery is not guaranteed. An event has a
name and may have a payload.`,
  api: CLIENT_FLAGS,
  flags: [
    { name: "name", kind: "string", help: "Name of the event." },
    { name: "node", kind: "string", help: "Only nodes whose name matches this regular expression." },
    { name: "service", kind: "string", help: "Only nodes with a service whose name matches this regular expression." },
    { name: "tag", kind: "string", help: "Only nodes whose service has a tag that matches this regular expression. Needs -service." },
  ],
  async run(flags, terminal) {
    const name = flags.string("name");
    if (name === "") return refusedWithHelp(terminal, fireEvent, "Event name must be specified");
    const fault = patternFault(flags);
    if (fault !== undefined) return refused(terminal, fault);
    if (flags.rest.length > 1) return refusedWithHelp(terminal, fireEvent, "Too many command line arguments.");
    return asking({ flags, terminal, fault: "Error querying Consul agent" }, async (client) => {
      await client.ask("GET", "/v1/agent/self");
      try {
        const query = Object.fromEntries(["node", "service", "tag"].map((filter) => [filter, flags.string(filter) || undefined]));
        const [payload = ""] = flags.rest;
        const fired = await client.json("PUT", `/v1/event/fire/${encodeURIComponent(name)}`, { query, ...(payload === "" ? {} : { body: payload }) });
        terminal.print(`Event ID: ${isJsonObject(fired) ? String(fired["ID"]) : ""}`);
        return 0;
      } catch (error) {
        return told(error, "Error firing event", terminal);
      }
    });
  },
};
