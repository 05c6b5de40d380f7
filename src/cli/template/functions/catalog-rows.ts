// Converts the catalog's JSON to consul-template's structs. `toJSON` prints the fields in this order.
import {
  METHODS,
  type TemplateFunction,
  type TemplateStruct,
  type TemplateValue,
  ZeroValueMap,
} from "../../../lib/template/values.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  asStrings,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import { NilMap } from "./json.ts";

type Field = JsonValue | undefined;
interface Instance extends TemplateStruct {
  readonly Status: string;
}

const NO_ADDRESS = { Address: "", Port: 0 };
const ENTERPRISE_FIELDS = createHiddenFields({ Namespace: "", Partition: "", PeerName: "" });

/** Each row belongs to one query, and so has one decoder. */
let decodedRows = new WeakMap<JsonObject, TemplateStruct>();

/** Decodes the instances of a service. Unless `sorts` is false, orders them by node and ID. */
export function decodeInstances(json: JsonValue, sorts: boolean): readonly Instance[] {
  const instances = decodeRows(json, decodeInstance);
  return sorts
    ? instances.sort((a, b) => compare(a.Node, b.Node) || compare(a.ID, b.ID))
    : instances;
}

export function decodeServiceNames(json: JsonValue): readonly TemplateStruct[] {
  return Object.entries(asJsonObject(json))
    .map(([name, tags]) => ({ Name: name, Tags: decodeTags(tags) }))
    .sort((a, b) => compare(a.Name, b.Name));
}

export function decodeNodes(json: JsonValue, sorts: boolean): readonly TemplateStruct[] {
  const nodes = decodeRows(json, decodeNode);
  return sorts ? nodes.sort((a, b) => compare(a.Node, b.Node)) : nodes;
}

/** Decodes a node with its services. Both fields are nil if it does not exist. */
export function decodeNodeDetail(json: JsonValue): TemplateStruct {
  if (!isJsonObject(json)) return { Node: undefined, Services: new NilMap() };
  const services = Object.values(asJsonObject(json["Services"]))
    .map(asJsonObject)
    .map((service) => ({
      ID: asString(service["ID"]),
      Service: asString(service["Service"]),
      Tags: decodeTags(service["Tags"]),
      Meta: decodeMap(service["Meta"], "", asString),
      Port: decodeNumber(service["Port"]),
      Address: asString(service["Address"]),
      EnableTagOverride: service["EnableTagOverride"] === true,
    }))
    .sort((a, b) => compare(a.Service, b.Service) || compare(a.ID, b.ID));
  return { Node: decodeNode(asJsonObject(json["Node"])), Services: services };
}

/** Decodes a list. The rows that it shares with its previous version are not decoded again. */
function decodeRows<Row extends TemplateStruct>(
  json: JsonValue,
  decode: (row: JsonObject) => Row,
): Row[] {
  return asJsonObjects(json).map((row) => {
    const known = decodedRows.get(row);
    if (known !== undefined) return known as Row;
    const decoded = decode(row);
    decodedRows.set(row, decoded);
    return decoded;
  });
}

/** Keeps a template's modification of a row out of the next version of its list. */
function forgetDecodedRows(): void {
  decodedRows = new WeakMap();
}

function decodeInstance(row: JsonObject) {
  const node = asJsonObject(row["Node"]);
  const service = asJsonObject(row["Service"]);
  const weights = asJsonObject(service["Weights"]);
  const checks = asJsonObjects(row["Checks"]).map(decodeCheck);
  const status = aggregateStatus(checks);
  return {
    Node: asString(node["Node"]),
    NodeID: asString(node["ID"]),
    NodeAddress: asString(node["Address"]),
    NodeTaggedAddresses: decodeMap(node["TaggedAddresses"], "", asString),
    NodeMeta: decodeMap(node["Meta"], "", asString),
    ServiceMeta: decodeMap(service["Meta"], "", asString),
    Address: asString(service["Address"]) || asString(node["Address"]),
    ServiceTaggedAddresses: decodeMap(service["TaggedAddresses"], NO_ADDRESS, decodeAddress),
    ID: asString(service["ID"]),
    Name: asString(service["Service"]),
    Tags: decodeTags(service["Tags"]),
    Checks: Object.assign(checks, { [METHODS]: new Map([["AggregatedStatus", () => status]]) }),
    Status: status,
    Port: decodeNumber(service["Port"]),
    Weights: {
      Passing: decodeNumber(weights["Passing"]),
      Warning: decodeNumber(weights["Warning"]),
    },
  };
}

function decodeNode(node: JsonObject) {
  return {
    ID: asString(node["ID"]),
    Node: asString(node["Node"]),
    Address: asString(node["Address"]),
    Datacenter: asString(node["Datacenter"]),
    TaggedAddresses: decodeMap(node["TaggedAddresses"], "", asString),
    Meta: decodeMap(node["Meta"], "", asString),
  };
}

function decodeCheck(check: JsonObject) {
  const definition = asJsonObject(check["Definition"]);
  const getDuration = (name: string): string => asString(definition[name]) || "0s";
  return {
    Node: asString(check["Node"]),
    CheckID: asString(check["CheckID"]),
    Name: asString(check["Name"]),
    Status: asString(check["Status"]),
    Notes: asString(check["Notes"]),
    Output: asString(check["Output"]),
    ServiceID: asString(check["ServiceID"]),
    ServiceName: asString(check["ServiceName"]),
    ServiceTags: asStrings(check["ServiceTags"]),
    Type: asString(check["Type"]),
    ExposedPort: decodeNumber(check["ExposedPort"]),
    Definition: {
      Interval: getDuration("Interval"),
      Timeout: getDuration("Timeout"),
      DeregisterCriticalServiceAfter: getDuration("DeregisterCriticalServiceAfter"),
      HTTP: asString(definition["HTTP"]),
      Header: decodeMap(definition["Header"], [], asStrings),
      Method: asString(definition["Method"]),
      Body: asString(definition["Body"]),
      TLSServerName: asString(definition["TLSServerName"]),
      TLSSkipVerify: definition["TLSSkipVerify"] === true,
      TCP: asString(definition["TCP"]),
      TCPUseTLS: definition["TCPUseTLS"] === true,
      UDP: asString(definition["UDP"]),
      GRPC: asString(definition["GRPC"]),
      OSService: asString(definition["OSService"]),
      GRPCUseTLS: definition["GRPCUseTLS"] === true,
      [METHODS]: createHiddenFields({
        IntervalDuration: getDuration("Interval"),
        TimeoutDuration: getDuration("Timeout"),
        DeregisterCriticalServiceAfterDuration: getDuration("DeregisterCriticalServiceAfter"),
        SessionName: asString(definition["SessionName"]),
      }),
    },
    CreateIndex: decodeNumber(check["CreateIndex"]),
    ModifyIndex: decodeNumber(check["ModifyIndex"]),
    [METHODS]: ENTERPRISE_FIELDS,
  };
}

/** Creates fields that a template can read, but that `toJSON` omits. */
function createHiddenFields(
  fields: Readonly<Record<string, string>>,
): ReadonlyMap<string, TemplateFunction> {
  return new Map(Object.entries(fields).map(([name, value]) => [name, () => value]));
}

/** Returns the worst status of an instance's checks, and `maintenance` before any other. */
function aggregateStatus(checks: readonly ReturnType<typeof decodeCheck>[]): string {
  if (checks.some((check) => /^_(node_maintenance$|service_maintenance:)/.test(check.CheckID)))
    return "maintenance";
  const has = (status: string): boolean => checks.some((check) => check.Status === status);
  return ["critical", "warning"].find(has) ?? "passing";
}

function decodeAddress(json: Field): TemplateStruct {
  const { Address: address, Port: port } = asJsonObject(json);
  return { Address: asString(address), Port: decodeNumber(port) };
}

function decodeMap(
  json: Field,
  zero: TemplateValue,
  decodeValue: (value: Field) => TemplateValue,
): ZeroValueMap {
  const map = isJsonObject(json) ? new ZeroValueMap(zero) : new NilMap(zero);
  map.onWrite = forgetDecodedRows;
  for (const [name, value] of Object.entries(asJsonObject(json))) map.set(name, decodeValue(value));
  return map;
}

function decodeTags(json: Field): readonly string[] {
  return asStrings(json).sort();
}

function decodeNumber(json: Field): number {
  return Number(json ?? 0);
}

function compare(one: string, other: string): number {
  return one < other ? -1 : one > other ? 1 : 0;
}
