import { CLIENT_FLAGS } from "../api-flags.ts";
import { asking } from "../asking.ts";
import type { Command } from "../command.ts";
import { refusedWithHelp } from "../usage-fault.ts";

export const forceLeave: Command = {
  usage: "force-leave [options] name",
  help: `Removes a failed member from the cluster, which otherwise tries to reach it for 72 hours. A member that is alive after all comes back
by itself.`,
  api: CLIENT_FLAGS,
  flags: [{ name: "prune", kind: "bool", help: "Also removes it from the list of members." }],
  async run(flags, terminal) {
    const [name = ""] = flags.rest;
    if (flags.rest.length !== 1) return refusedWithHelp(terminal, forceLeave, "A single node name must be specified to force leave.");
    return asking({ flags, terminal, fault: "Error force leaving" }, async (client) => {
      await client.ask("PUT", `/v1/agent/force-leave/${encodeURIComponent(name)}`, { query: flags.bool("prune") ? { prune: 1 } : {} });
      return 0;
    });
  },
};
