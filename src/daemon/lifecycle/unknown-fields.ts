import { listUnknownSwarmSpecFields } from "../../api/docker/swarm/index.ts";
import type { EngineRequestBody } from "./request-body.ts";
import type { SwarmNode } from "./swarm-node.ts";

/** Bounds the size of the log line. */
const MAX_LOGGED_FIELDS = 10;
const MAX_LOGGED_NAME_LENGTH = 100;

const COMMON_FIELDS = ["ListenAddr", "AdvertiseAddr", "DataPathAddr", "Availability"];
const JOIN_FIELDS = [...COMMON_FIELDS, "RemoteAddrs", "JoinToken"];
const INIT_FIELDS = [
  ...COMMON_FIELDS,
  "AccessToken",
  "AutoLockManagers",
  "DataPathPort",
  "DefaultAddrPool",
  "ForceNewCluster",
  "Spec",
  "SubnetSize",
];

/**
 * Logs the names of the unknown fields in a request to init or join a swarm. Docker's responses to
 * these requests have no field for warnings.
 */
export function logUnknownFields(
  node: SwarmNode,
  request: "init" | "join",
  body: EngineRequestBody,
): void {
  const names =
    request === "join"
      ? body.listUnknownFields(JOIN_FIELDS)
      : [
          ...body.listUnknownFields(INIT_FIELDS),
          ...listUnknownSwarmSpecFields(body.object("Spec") ?? {}).map((path) => `Spec.${path}`),
        ];
  if (names.length === 0) return;
  const fields = names
    .slice(0, MAX_LOGGED_FIELDS)
    .map((name) => name.slice(0, MAX_LOGGED_NAME_LENGTH))
    .join(", ");
  node.logger.warn(`Ignoring unknown fields of swarm ${request}`, { fields, count: names.length });
}
