import { getStringAt } from "./json.ts";
import { prettyService } from "./pretty/service.ts";
import { createInspectCommand, SWARM_OBJECT_KINDS, createRemoveCommand } from "./objects.ts";

export const serviceInspect = createInspectCommand({
  kind: SWARM_OBJECT_KINDS.service,
  query: { insertDefaults: "true" },
  pretty: async (service, { api }) => {
    const networks = await api.list("/networks");
    return prettyService(service, new Map(networks.map((network) => [getStringAt(network, "Id"), getStringAt(network, "Name")])));
  },
});

export const serviceRemove = createRemoveCommand(SWARM_OBJECT_KINDS.service);
