import { type Client, registerExternalService } from "../../api/client/index.ts";
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import { asJsonObject } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";

export const catalogRegisterCommand: Command = {
  usage: "catalog register [options]",
  writes: true,
  help: "Registers a service on a machine that has no agent. The agents with enable_external_checks check it, and it is critical until its check has passed.\n\n    $ kvorum catalog register -name=db -address=10.0.0.5 -port=5432",
  api: CLIENT_FLAGS,
  flags: [
    { name: "address", kind: "string", help: "IP address or host name of the service." },
    { name: "http", kind: "string", help: "URL to check instead of the TCP port." },
    { name: "id", kind: "string", help: "ID of the service. Defaults to -name." },
    { name: "interval", kind: "string", help: "Time between checks. Defaults to 10s." },
    { name: "name", kind: "string", help: "Name of the service." },
    { name: "node", kind: "string", help: "Name of its node. Defaults to external-ADDRESS." },
    { name: "port", kind: "int", help: "Port of the service." },
    { name: "tag", kind: "strings", value: "value", help: "Tag of the service. May be repeated." },
  ],
  async run(flags, terminal) {
    const errorPrefix = "Error registering service";
    return withApiClient({ flags, terminal, errorPrefix }, async (client) => {
      const node = await registerExternalService(client, {
        Name: flags.string("name"),
        Address: flags.string("address"),
        Port: flags.int("port", 0),
        Node: flags.string("node"),
        ID: flags.string("id"),
        Tags: flags.strings("tag"),
        Check: { HTTP: flags.string("http"), Interval: flags.string("interval") },
      });
      terminal.print(`Registered service ${flags.string("name")} on node ${node}`);
      return 0;
    });
  },
};

export const catalogDeregisterCommand: Command = {
  usage: "catalog deregister [options]",
  writes: true,
  help: "Removes a service from the catalog, or a node with all its services.\n\n    $ kvorum catalog deregister -node=external-10-0-0-5 -id=db",
  api: CLIENT_FLAGS,
  flags: [
    { name: "id", kind: "string", help: "ID of the service. Without it, removes the node." },
    { name: "node", kind: "string", help: "Name of the node." },
  ],
  async run(flags, terminal) {
    const Node = flags.string("node");
    const ServiceID = flags.string("id");
    if (Node === "" || (flags.has("id") && ServiceID === ""))
      return failCommand(terminal, "-node is required, and -id must not be empty");
    const errorPrefix = "Error deregistering";
    return withApiClient({ flags, terminal, errorPrefix }, async (client) => {
      const body = JSON.stringify({ Node, ServiceID });
      const target = `${ServiceID && `service ${ServiceID} on `}node ${Node}`;
      const wasAbsent = await isAbsent(client, Node, ServiceID);
      // The token may be allowed to remove an entry that it cannot read.
      await client.ask("PUT", "/v1/catalog/deregister", { body });
      if (wasAbsent) terminal.error(`Warning: the catalog had no ${target}, or ACLs hide it`);
      terminal.print(`Deregistered ${target}`);
      return 0;
    });
  },
};

/** Reports whether a read of the catalog succeeds, and lacks a node or its service. */
async function isAbsent(client: Client, node: string, serviceId: string): Promise<boolean> {
  const path = `/v1/catalog/node/${encodeURIComponent(node)}`;
  const found = await client.json("GET", path).catch(ignoreOperationalError);
  if (!found || serviceId === "") return found === null;
  const ids = Object.keys(asJsonObject(asJsonObject(found)["Services"]));
  return !ids.some((id) => id.toLowerCase() === serviceId.toLowerCase());
}
