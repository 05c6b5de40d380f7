import { BadRequestError } from "../../lib/util/errors.ts";
import { warnOfUnknownFields } from "./arguments.ts";

/** A service on a machine that has no agent. */
export interface ExternalService {
  readonly Name: string;
  /** An IP address or a host name. */
  readonly Address: string;
  readonly Port: number;
  /** Defaults to `external-` and the address, with dashes for its punctuation. */
  readonly Node?: string;
  /** Unique on the node. Defaults to the name. */
  readonly ID?: string;
  readonly Tags?: readonly string[];
  /** Defaults to a TCP connection to the service every 10 seconds. */
  readonly Check?: {
    readonly HTTP?: string;
    readonly TCP?: string;
    /** Durations are text, such as `10s`. */
    readonly Interval?: string;
    readonly Timeout?: string;
    readonly Header?: Readonly<Record<string, readonly string[]>>;
    readonly TLSSkipVerify?: boolean;
    readonly DeregisterCriticalServiceAfter?: string;
  };
}

const FIELDS = ["Name", "Address", "Port", "Node", "ID", "Tags", "Check"];

/** Builds the body for `/v1/catalog/register`. Throws `BadRequestError` if a field is missing. */
export function buildExternalRegistration(service: ExternalService): {
  readonly Node: string;
  readonly [field: string]: unknown;
} {
  warnOfUnknownFields("An external service", service, FIELDS);
  const { Name, Address, Port, Tags, Check = {} } = service;
  if (!Name || !Address || !(Port >= 1 && Port <= 65_535))
    throw new BadRequestError(
      "An external service needs a name, an address and a port (1 to 65535)",
    );
  const ID = service.ID || Name;
  const endpoint = Address.includes(":") ? `[${Address}]:${Port}` : `${Address}:${Port}`;
  const TCP = Check.HTTP ? undefined : Check.TCP || endpoint;
  const Definition = { ...Check, TCP, Interval: Check.Interval || "10s" };
  return {
    Node: service.Node || `external-${Address.replace(/[^a-z0-9]/gi, "-")}`,
    Address,
    NodeMeta: { "external-node": "true" },
    Service: { ID, Service: Name, Address, Port, Tags },
    Check: { CheckID: `service:${ID}`, Name: `Service '${Name}' check`, ServiceID: ID, Definition },
  };
}
