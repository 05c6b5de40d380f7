import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { type JsonObject, writeJson } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, NAMESPACE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failAs, failCommand, withApiClient } from "../command-helpers.ts";
import { getDefinitionField, loadServiceDefinitions } from "../definition-files.ts";
import type { FlagSet } from "../flags.ts";
import { requireLocalDatacenter } from "../local-datacenter.ts";

export const servicesRegisterCommand: Command = {
  usage: "services register [options] [FILE...]",
  writes: true,
  help: `Registers services with an agent: those defined in configuration files (HCL or JSON; - is standard input), or one described by flags. They stay registered
until "kvorum services deregister".

    $ kvorum services register web.json`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    { name: "address", kind: "string", mayBeEmpty: true, help: "Address of the service." },
    { name: "id", kind: "string", help: "ID of the service. Defaults to -name." },
    {
      name: "kind",
      kind: "string",
      mayBeEmpty: true,
      help: "Kind of service, such as connect-proxy.",
    },
    {
      name: "meta",
      kind: "strings",
      isPair: true,
      value: "value",
      help: "Service metadata, as key=value. May be specified multiple times.",
    },
    { name: "name", kind: "string", help: "Name of the service." },
    NAMESPACE_FLAG,
    { name: "port", kind: "int", help: "Port of the service." },
    {
      name: "tag",
      kind: "strings",
      mayBeEmpty: true,
      value: "value",
      help: "Tag to add to the service. May be specified multiple times.",
    },
    {
      name: "tagged-address",
      kind: "strings",
      isPair: true,
      value: "value",
      help: "Additional address, as name=ip:port. May be specified multiple times.",
    },
  ],
  async run(flags, terminal) {
    const usesFlags = flags.string("name") !== "";
    if (usesFlags && flags.rest.length > 0)
      return failCommand(terminal, "Service registration requires arguments or -id, not both.");
    if (!usesFlags && flags.rest.length === 0)
      return failCommand(terminal, "Service registration requires at least one argument or flags.");
    const ignored = servicesRegisterCommand.flags?.find(
      ({ name }) => !usesFlags && name !== NAMESPACE_FLAG.name && flags.has(name),
    );
    if (ignored !== undefined)
      return failCommand(terminal, `The files define the services, so omit -${ignored.name}`);
    const services = usesFlags
      ? [buildServiceFromFlags(flags)]
      : await loadServiceDefinitions(flags.rest, terminal);
    if (typeof services === "number") return services;
    return withApiClient(
      { flags, terminal, errorPrefix: "Error registering service" },
      async (client) => {
        await requireLocalDatacenter(client, flags);
        for (const service of services) {
          const name = getDefinitionField(service, "name");
          await client
            .ask("PUT", "/v1/agent/service/register", { body: writeJson(service) })
            .catch(failAs(`Error registering service ${quoteGoString(name)}`));
          terminal.print(`Registered service: ${name}`);
        }
        return 0;
      },
    );
  },
};

function buildServiceFromFlags(flags: FlagSet): JsonObject {
  const addresses: Record<string, JsonObject> = {};
  for (const [name = "", text = ""] of flags.pairs("tagged-address")) {
    const [, host, port] = /^(.*):(\d+)$/.exec(text) ?? [];
    if (host === undefined || port === undefined)
      throw new BadRequestError(`Invalid Tagged Address: address ${text}: missing port in address`);
    addresses[name] = { Address: host.replace(/^\[|\]$/g, ""), Port: Number(port) };
  }
  return {
    Kind: flags.string("kind"),
    ID: flags.string("id"),
    Name: flags.string("name"),
    Address: flags.string("address"),
    Port: flags.int("port", 0),
    Tags: [...flags.strings("tag")],
    Meta: Object.fromEntries(flags.pairs("meta")),
    TaggedAddresses: addresses,
  };
}
