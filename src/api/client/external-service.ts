import { BadRequestError } from "../../lib/util/errors.ts";
import { rejectUnknownFields } from "./arguments.ts";
import type { CallOptions, Client } from "./client.ts";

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

interface StoredCheck extends Record<"CheckID" | "Status" | "Output", string> {
  readonly Definition?: ExternalService["Check"];
}

/**
 * Registers the service and returns its node's name. A check whose target is unchanged keeps its
 * result. Throws `BadRequestError` if a field is missing.
 */
export async function registerExternalService(
  client: Client,
  service: ExternalService,
  options: CallOptions = {},
): Promise<string> {
  rejectUnknownFields("An external service", service, FIELDS);
  const { Name, Address, Port, Tags, Check = {} } = service;
  if (!Name || !Address || !(Port >= 1 && Port <= 65_535))
    throw new BadRequestError(
      "An external service needs a name, an address and a port (1 to 65535)",
    );
  const ID = service.ID || Name;
  const endpoint = Address.includes(":") ? `[${Address}]:${Port}` : `${Address}:${Port}`;
  const TCP = Check.HTTP ? undefined : Check.TCP || endpoint;
  const Definition = { ...Check, TCP, Interval: Check.Interval || "10s" };
  const Node = service.Node || `external-${Address.replace(/[^a-z0-9]/gi, "-")}`;
  const CheckID = `service:${ID}`;
  const { body } = await client.ask("GET", `/v1/health/node/${encodeURIComponent(Node)}`, options);
  const checks = JSON.parse(body.toString("utf8")) as readonly StoredCheck[];
  const stored = checks.find((check) => check.CheckID === CheckID);
  const target = stored?.Definition?.HTTP || stored?.Definition?.TCP;
  const kept = target === (Check.HTTP || TCP) && { Status: stored?.Status, Output: stored?.Output };
  const registration = JSON.stringify({
    Node,
    Address,
    NodeMeta: { "external-node": "true" },
    Service: { ID, Service: Name, Address, Port, Tags },
    Check: { CheckID, Name: `Service '${Name}' check`, ServiceID: ID, Definition, ...kept },
  });
  await client.ask("PUT", "/v1/catalog/register", { ...options, body: registration });
  return Node;
}
