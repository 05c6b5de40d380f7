import type { DockerCommand } from "../../../cli/docker/command.ts";
import type { VolumeReleaseResponse } from "../../../model/workload/index.ts";

export const serviceReleaseCommand: DockerCommand = {
  usage: "service release [OPTIONS] SERVICE[.SLOT]",
  writes: true,
  help: `Release a replica from the node that holds its local volumes

The replica starts on another node. Its data is not copied. If the old node is only unreachable,
the old task keeps running there until the node reconnects.

    $ kvorum service release db                   every replica that waits for its node
    $ kvorum service release db.2                 one replica
    $ kvorum service release --node node-3 db.2   after copying the data to node-3`,
  flags: [
    {
      name: "node",
      kind: "string",
      value: "node",
      help: "Bind the replica to this node instead of letting the scheduler choose",
    },
  ],
  async execute({ args: [name = ""], api, flags, terminal }) {
    const [, service = name, slot] = /^(.+)\.(\d+)$/.exec(name) ?? [];
    const query = {
      ...(slot === undefined ? {} : { slot }),
      ...(flags.has("node") ? { node: flags.string("node") } : {}),
    };
    const path = `/services/${encodeURIComponent(service)}/release`;
    const { released } = await api.request<VolumeReleaseResponse>("POST", path, { query });
    for (const { slot: slotName, from, to } of released)
      terminal.print(
        to === "" ? `${slotName} released${from && ` from ${from}`}` : `${slotName} bound to ${to}`,
      );
    return 0;
  },
};
