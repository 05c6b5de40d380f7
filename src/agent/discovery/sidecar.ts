import { formatAddress } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asString } from "../../lib/util/json.ts";
import {
  type CheckDefinition,
  getSidecarServiceId,
  type LocalService,
  type ServiceDefinition,
} from "../../model/index.ts";

/**
 * Inclusive port range for sidecars that do not specify a port (`sidecar_min_port`,
 * `sidecar_max_port`).
 */
export interface SidecarPortRange {
  readonly min: number;
  readonly max: number;
}

/**
 * Builds the sidecar proxy definition for a service. Unset fields are inherited from the service,
 * and the port is allocated from the range. Throws an error with code `internal` if the range is
 * exhausted.
 */
export function buildSidecarDefinition(
  parent: ServiceDefinition,
  services: readonly LocalService[],
  ports: SidecarPortRange,
): ServiceDefinition | undefined {
  const sidecar = parent.connect?.sidecar;
  if (sidecar === undefined) return undefined;
  const parentId = parent.id || parent.name;
  const id = getSidecarServiceId(parentId);
  const proxy = sidecar.proxy ?? {};
  const host = asString(proxy["LocalServiceAddress"]) || "127.0.0.1";
  const port = sidecar.port > 0 ? sidecar.port : allocatePort(id, services, ports);
  const address = sidecar.address || parent.address;
  const {
    DestinationServiceName,
    DestinationServiceID,
    LocalServiceAddress: _host,
    LocalServicePort,
    ...rest
  } = proxy;
  const localPort =
    typeof LocalServicePort === "number" && LocalServicePort > 0 ? LocalServicePort : parent.port;
  return {
    ...sidecar,
    kind: sidecar.kind || "connect-proxy",
    id,
    name: sidecar.name || `${parent.name}-sidecar-proxy`,
    address,
    port,
    tags: sidecar.tags === undefined || sidecar.tags.length === 0 ? parent.tags : sidecar.tags,
    meta: Object.keys(sidecar.meta ?? {}).length === 0 ? parent.meta : sidecar.meta,
    token: sidecar.token || parent.token,
    connect: sidecar.connect && { native: sidecar.connect.native, sidecar: undefined },
    proxy: {
      DestinationServiceName: asString(DestinationServiceName) || parent.name,
      DestinationServiceID: asString(DestinationServiceID) || parentId,
      LocalServiceAddress: host,
      ...(localPort > 0 ? { LocalServicePort: localPort } : {}),
      ...rest,
      MeshGateway: rest["MeshGateway"] ?? {},
      Expose: rest["Expose"] ?? {},
    },
    checks:
      sidecar.checks.length > 0
        ? sidecar.checks
        : buildDefaultChecks(parentId, formatAddress(address || host, port)),
  };
}

/**
 * Returns the default sidecar checks: a TCP check of the proxy and an alias of the parent service.
 */
function buildDefaultChecks(parentId: string, target: string): readonly CheckDefinition[] {
  return [
    {
      ...EMPTY_CHECK_DEFINITION,
      name: "Connect Sidecar Listening",
      tcp: target,
      intervalMs: 10_000,
    },
    {
      ...EMPTY_CHECK_DEFINITION,
      name: `Connect Sidecar Aliasing ${parentId}`,
      aliasService: parentId,
    },
  ];
}

/** A check definition with every field unset. */
export const EMPTY_CHECK_DEFINITION: CheckDefinition = {
  id: "",
  name: "",
  notes: "",
  serviceId: "",
  token: "",
  status: "",
  args: [],
  http: "",
  header: {},
  method: "",
  body: "",
  tcp: "",
  grpc: "",
  grpcUseTls: false,
  tlsSkipVerify: false,
  dockerContainerId: "",
  shell: "",
  aliasNode: "",
  aliasService: "",
  intervalMs: 0,
  timeoutMs: 0,
  ttlMs: 0,
  successBeforePassing: 0,
  failuresBeforeCritical: 0,
  deregisterCriticalServiceAfterMs: 0,
  outputMaxBytes: 0,
};

/**
 * Returns the sidecar's current port, or the first port in the range that no local service uses.
 */
function allocatePort(
  id: string,
  services: readonly LocalService[],
  { min, max }: SidecarPortRange,
): number {
  const within = services.filter(({ port }) => port >= min && port <= max);
  const own = within.find((service) => service.id === id);
  if (own !== undefined) return own.port;
  const used = new Set(within.map(({ port }) => port));
  for (let port = min; min > 0 && port <= max; port++) if (!used.has(port)) return port;
  throw new KvorumError(
    "internal",
    `Bad request: Invalid SidecarService: No ports left for sidecars in the configured range [${min}, ${max}]`,
  );
}
