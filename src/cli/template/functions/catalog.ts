import type { TemplateValue } from "../../../lib/template/values.ts";
import { asStrings } from "../../../lib/util/json.ts";
import {
  createCatalogQuery,
  createDatacentersQuery,
  createServiceQuery,
  LOCAL_NODE_QUERY,
} from "../inputs/queries.ts";
import type { Rendering } from "../inputs/rendering.ts";
import { createQueryError, type FunctionTable, toText } from "./arguments.ts";
import {
  decodeInstances,
  decodeNodeDetail,
  decodeNodes,
  decodeServiceNames,
} from "./catalog-rows.ts";

const DATACENTER = String.raw`(?:@(?<dc>[\w.-]+))?`;
const NEAR = String.raw`(?:~(?<near>[\w.-]+))?`;
const STATUSES = ["any", "passing", "warning", "critical", "maintenance"];

/** The syntax of each function's argument, and its description for errors. */
const SYNTAX = {
  service: [
    String.raw`(?:(?<tag>[\w=:.-]+)\.)?(?<name>[\w-]+)${DATACENTER}${NEAR}(?:\|(?<statuses>[\w,]+))?`,
    "[TAG.]NAME[@DATACENTER][~NEAR][|STATUS,…]",
  ],
  services: [DATACENTER, "[@DATACENTER]"],
  nodes: [DATACENTER + NEAR, "[@DATACENTER][~NEAR]"],
  node: [String.raw`(?<name>[\w.-]*)${DATACENTER}`, "[NAME][@DATACENTER]"],
} as const;

/** Creates the functions that read the catalog. Until it has loaded, they return placeholders. */
export function createCatalogFunctions(rendering: Rendering): FunctionTable {
  return {
    service: (...args) => (args.length === 0 || args[0] === "" ? [] : readService(rendering, args)),
    services(...args) {
      const { dc } = parseQuery("services", args);
      const query = createCatalogQuery(
        "the services",
        "/v1/catalog/services",
        { dc },
        { all: "services" },
      );
      return rendering.read(query, decodeServiceNames) ?? [];
    },
    nodes(...args) {
      const { dc, near } = parseQuery("nodes", args);
      const query = createCatalogQuery(
        "the nodes",
        "/v1/catalog/nodes",
        { dc, near },
        { all: "nodes" },
      );
      return rendering.read(query, (json) => decodeNodes(json, near === undefined)) ?? [];
    },
    node(...args) {
      const { name: givenName, dc } = parseQuery("node", args);
      const name = givenName || rendering.read(LOCAL_NODE_QUERY, String);
      if (name === undefined) return undefined;
      const query = createCatalogQuery(
        `the node "${name}"`,
        `/v1/catalog/node/${name}`,
        { dc },
        { node: name },
      );
      return rendering.read(query, decodeNodeDetail);
    },
    datacenters: (omitsFailing) =>
      rendering.read(createDatacentersQuery(omitsFailing === true), (json) =>
        asStrings(json).sort(),
      ) ?? [],
  };
}

function readService(rendering: Rendering, args: readonly TemplateValue[]): TemplateValue {
  const { tag, name = "", dc, near, statuses: list = "passing" } = parseQuery("service", args);
  const statuses = list.split(",").filter((status) => status !== "");
  if (!statuses.every((status) => STATUSES.includes(status)))
    throw new Error(`a status must be one of ${STATUSES.join(", ")}`);
  const query = createServiceQuery(`the service "${name}"`, name, { dc, near, tag });
  const instances =
    rendering.read(query, (json) => decodeInstances(json, near === undefined)) ?? [];
  if (statuses.includes("any")) return instances;
  return instances.filter((instance) => statuses.includes(instance.Status));
}

function parseQuery(
  name: keyof typeof SYNTAX,
  args: readonly TemplateValue[],
): Readonly<Record<string, string | undefined>> {
  const [pattern, description] = SYNTAX[name];
  const text = args.map(toText).join(name === "service" ? "|" : "");
  const groups = new RegExp(`^${pattern}$`).exec(text)?.groups;
  if (groups === undefined) throw createQueryError(description, text);
  return groups;
}
