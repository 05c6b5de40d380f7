import { JsonDecodeError } from "../../lib/util/encoding/go-json.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { type JsonObject, writeJson } from "../../lib/util/json.ts";
import { mapValues } from "../../lib/util/objects.ts";
import type { ServiceInstance, ServicePort } from "../catalog.ts";
import { MAX_PORT } from "../limits.ts";
import { goBool, goInt, goSlice, goString, goStruct } from "./go-struct.ts";

/** Decodes the `Ports` of a service. */
export const portsField = goSlice(
  goStruct("structs.ServicePort", { Name: goString, Port: goInt, Default: goBool }),
  "structs.ServicePort",
);

interface DecodedPorts {
  readonly Port: number;
  readonly Ports: typeof portsField.zero;
}

/**
 * Validates a service's ports. If the service has named ports, sets `port` to the number of the
 * default port, so that DNS and older clients keep working. Throws `JsonDecodeError`.
 */
export function toServicePorts({
  Port: port,
  Ports: decoded = [],
}: DecodedPorts): Pick<ServiceInstance, "port" | "ports"> {
  if (decoded.length === 0) return { port };
  const ports = decoded.map((each) => ({
    name: each.Name,
    port: each.Port,
    isDefault: each.Default,
  }));
  validateNamedPorts(ports);
  const [defaultPort, ...otherDefaults] = ports.filter(({ isDefault }) => isDefault);
  if (defaultPort === undefined || otherDefaults.length > 0)
    throw new JsonDecodeError("Invalid Ports: exactly one port must set Default");
  if (port !== 0 && port !== defaultPort.port)
    throw new JsonDecodeError("Invalid Ports: Port must be omitted or equal the default port");
  return { port: defaultPort.port, ports };
}

export function toTaggedAddresses(
  decoded: Readonly<Record<string, { readonly Address: string; readonly Port: number }>>,
): ServiceInstance["taggedAddresses"] {
  return mapValues(decoded, ({ Address, Port }) => ({ address: Address, port: Port }));
}

function validateNamedPorts(ports: readonly ServicePort[]): void {
  const names = new Set<string>();
  for (const { name, port } of ports) {
    if (name.trim() === "") throw new JsonDecodeError("Invalid Ports: every port needs a Name");
    if (names.has(name))
      throw new JsonDecodeError(`Invalid Ports: the name ${quoteGoString(name)} is used twice`);
    if (port < 1 || port > MAX_PORT)
      throw new JsonDecodeError(
        `Invalid Ports: ${quoteGoString(name)} must be from 1 to ${MAX_PORT}`,
      );
    names.add(name);
  }
}

export function encodePorts(ports: readonly ServicePort[]): JsonObject[] {
  return ports.map(({ name, port, isDefault }) => ({ Name: name, Port: port, Default: isDefault }));
}

/**
 * Encodes the named ports as a JSON field with a leading comma. Returns an empty string if the
 * service has no named ports.
 */
export function writePortsField({ ports }: Pick<ServiceInstance, "ports">, name: string): string {
  return ports === undefined ? "" : `,"${name}":${writeJson(encodePorts(ports))}`;
}
