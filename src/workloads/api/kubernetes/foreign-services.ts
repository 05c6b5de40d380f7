import { KvorumError } from "../../../lib/util/errors.ts";
import type { ResourceTarget } from "../../../model/index.ts";
import { getWorkloadServiceName, type Kind } from "../../../model/kubernetes/index.ts";
import { createNotFoundError, StatusError } from "../../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "./client.ts";

/** The kinds that users create to run a service, and may therefore confuse with a Swarm service. */
const WORKLOAD_KINDS: ReadonlySet<Kind> = new Set<Kind>([
  "DaemonSet",
  "Deployment",
  "Job",
  "ReplicaSet",
  "ReplicationController",
  "StatefulSet",
]);

/** A service that is managed through Docker's API or Compose. */
interface ForeignService {
  /** A clause that names the service and its owner. */
  readonly ownership: string;
  /** The command that changes the service. */
  readonly command: string;
}

/**
 * Returns the error for a failed request. If the target was not found but a Swarm or Compose
 * service has its name, the message also names that service's owner. The status stays NotFound,
 * because `kubectl apply` relies on it to create the object.
 */
export async function explainNotFound(
  client: ResourceClient,
  target: ResourceTarget,
  error: unknown,
): Promise<unknown> {
  if (!(error instanceof StatusError)) return error;
  const { code, reason, message, details } = error.failure;
  const expected = createNotFoundError(target).failure;
  if (reason !== expected.reason || details?.kind !== expected.details?.kind) return error;
  const service = await findForeignService(client, target);
  if (service === undefined) return error;
  const hint = `${service.ownership}: use ${service.command} to change or remove it`;
  return new StatusError(code, reason, `${message}; ${hint}`, details);
}

/** Returns a warning if a Swarm or Compose service has the name of a newly created workload. */
export async function listNameConflictWarnings(
  client: ResourceClient,
  target: ResourceTarget,
): Promise<readonly string[]> {
  const service = await findForeignService(client, target);
  if (service === undefined) return [];
  return [
    `${service.ownership} and was not changed: this ${target.kind} runs as a separate service, whose name has a suffix`,
  ];
}

async function findForeignService(
  client: ResourceClient,
  target: ResourceTarget,
): Promise<ForeignService | undefined> {
  if (!WORKLOAD_KINDS.has(target.kind) || target.name === "") return undefined;
  const name = getWorkloadServiceName(target.namespace, target.name);
  const details = await client.findServiceDetails(name).catch((error: unknown) => {
    // A token that may not read services gets no hint. Other failures must not fail the request.
    if (!(error instanceof KvorumError)) throw error;
    return undefined;
  });
  // The lookup also matches the prefix of an ID, so compare the name.
  if (details?.Name !== name || details.Owner.FrontEnd === "kubernetes") return undefined;
  const prefix = `service ${name} is managed by`;
  const { FrontEnd: frontEnd, Kind: kind, Name: owner } = details.Owner;
  if (kind === "stack")
    return { ownership: `${prefix} Swarm stack ${owner}`, command: "kvorum stack" };
  return frontEnd === "compose"
    ? { ownership: `${prefix} Compose project ${owner}`, command: "kvorum compose" }
    : { ownership: `${prefix} Swarm`, command: "kvorum service" };
}
