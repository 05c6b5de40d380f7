import { inputQueue } from "../../../lib/platform/index.ts";
import type { AnyKubeObject } from "../../../model/kubernetes/index.ts";
import { convertWithoutWebhook } from "../../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "../client.ts";
import type { CustomVersion } from "../resources.ts";
import type { ResourceRoute } from "../route.ts";

/** Makes a client return a custom resource's objects in the version of the request. */
export function convertCustomObjects(
  client: ResourceClient,
  { target, resource }: ResourceRoute,
): void {
  const {
    custom,
    view: { apiVersion },
  } = resource;
  if (custom === undefined) return;
  client.convert = async (objects) => {
    const hasWebhook = custom.definition.spec.conversion.strategy === "Webhook";
    if (hasWebhook && objects.some((object) => object.apiVersion !== apiVersion))
      return client.convertOnLeader(target, apiVersion, objects);
    return objects.length === 0 ? objects : inputQueue.run(applySchema(objects, custom));
  };
}

function* applySchema(
  objects: readonly AnyKubeObject[],
  { definition, version }: CustomVersion,
): Generator<void, readonly AnyKubeObject[]> {
  const converted: AnyKubeObject[] = [];
  for (const object of objects) {
    converted.push(convertWithoutWebhook(object, definition, version));
    yield;
  }
  return converted;
}
