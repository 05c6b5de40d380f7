import { getStringAt } from "./json.ts";
import { createInspectCommand, createRemoveCommand, SWARM_OBJECT_KINDS } from "./objects.ts";
import { formatServicePretty } from "./pretty/service.ts";

export const serviceInspect = createInspectCommand({
  kind: SWARM_OBJECT_KINDS.service,
  query: { insertDefaults: "true" },
  pretty: async (service, { api }) => {
    const networks = await api.list("/networks");
    return formatServicePretty(
      service,
      new Map(
        networks.map((network) => [getStringAt(network, "Id"), getStringAt(network, "Name")]),
      ),
    );
  },
});

export const serviceRemove = createRemoveCommand(SWARM_OBJECT_KINDS.service);
