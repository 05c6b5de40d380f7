import type { Engine } from "../../../lib/docker-client/index.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import { withTaskError } from "./errors.ts";
import type { ContainerNetworkConfig } from "./networks.ts";

export interface ContainerCreation {
  readonly name: string;
  readonly body: JsonObject;
  readonly platform?: string | undefined;
  readonly endpoints: ContainerNetworkConfig["endpoints"];
  readonly signal: AbortSignal;
}

/**
 * Creates a container and connects it to its additional networks. Returns false if an earlier
 * attempt already created the container.
 */
export async function createContainer(
  engine: Engine,
  { name, body, platform, endpoints, signal }: ContainerCreation,
): Promise<boolean> {
  const path = `/containers/create?${new URLSearchParams({ name, ...(platform && { platform }) })}`;
  const created = await withTaskError(
    () => engine.request({ method: "POST", path, body, signal }),
    { ignoredStatuses: [409] },
  );
  for (const [network, endpoint] of endpoints.slice(1)) {
    const connect = {
      method: "POST",
      path: `/networks/${encodeURIComponent(network)}/connect`,
      body: { Container: name, EndpointConfig: endpoint },
      signal,
    };
    // Status 403 means that the container is already connected to the network.
    await withTaskError(() => engine.request(connect), { ignoredStatuses: [403] });
  }
  return created !== undefined;
}

/** Removes a container with its anonymous volumes, unless it is already gone or being removed. */
export async function removeContainer(engine: Engine, container: string): Promise<void> {
  const call = { method: "DELETE", path: `/containers/${container}?force=1&v=1` };
  await withTaskError(() => engine.request(call), { ignoredStatuses: [404, 409] });
}
