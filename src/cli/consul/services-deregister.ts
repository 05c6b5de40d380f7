import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failAs, failCommand, withApiClient } from "../command-helpers.ts";
import { getDefinitionField, loadServiceDefinitions } from "../definition-files.ts";
import { requireLocalDatacenter } from "../local-datacenter.ts";

export const servicesDeregisterCommand: Command = {
  usage: "services deregister [options] [FILE...]",
  writes: true,
  help: "Deregisters the services defined in configuration files, or a single service by ID.\n\n    $ kvorum services deregister web.json db.json\n    $ kvorum services deregister -id=web\n\nRun it against the agent that the service was registered with.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    { name: "id", kind: "string", help: "ID of the service. Cannot be combined with files." },
    NAMESPACE_FLAG,
  ],
  async run(flags, terminal) {
    const id = flags.string("id");
    if (id !== "" && flags.rest.length > 0)
      return failCommand(terminal, "Service deregistration requires arguments or -id, not both.");
    if (id === "" && flags.rest.length === 0)
      return failCommand(terminal, "Service deregistration requires at least one argument or -id.");
    const services = id === "" ? await loadServiceDefinitions(flags.rest, terminal) : [{ ID: id }];
    if (typeof services === "number") return services;
    return withApiClient(
      { flags, terminal, errorPrefix: "Error deregistering service" },
      async (client) => {
        await requireLocalDatacenter(client, flags);
        for (const service of services) {
          const name = getDefinitionField(service, "name");
          const serviceId = getDefinitionField(service, "id") || name;
          if (serviceId === "")
            return failCommand(terminal, "Error: a service has neither an ID nor a name");
          // "registering" is wrong here, but matches Consul's message.
          await client
            .ask("PUT", `/v1/agent/service/deregister/${encodeURIComponent(serviceId)}`)
            .catch(failAs(`Error registering service ${quoteGoString(name)}`));
          terminal.print(`Deregistered service: ${serviceId}`);
        }
        return 0;
      },
    );
  },
};
