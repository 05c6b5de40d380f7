import { createInspectCommand, createRemoveCommand, SWARM_OBJECT_KINDS } from "./objects.ts";
import { formatServicePretty } from "./pretty/service.ts";

export const serviceInspectCommand = createInspectCommand({
  kind: SWARM_OBJECT_KINDS.service,
  query: { insertDefaults: "true" },
  pretty: async (service, { api }) => {
    const networks = await api.list("/networks");
    return formatServicePretty(service, new Map(networks.map(({ Id, Name }) => [Id, Name])));
  },
});

export const serviceRemoveCommand = createRemoveCommand(SWARM_OBJECT_KINDS.service);
