import { type Clock, inputQueue, TimeSlicer } from "../../../../lib/platform/index.ts";
import type { AnyKubeObject } from "../../../../model/kubernetes/index.ts";
import { convertWithoutWebhook } from "../../../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "../client.ts";
import type { CustomVersion } from "../interfaces.ts";
import type { ResourceRoute } from "../route.ts";

/** A change has the old and the new state of an object. */
const OBJECTS_PER_CHANGE = 2;

/** Makes a client return a custom resource's objects in the version of the request. */
export function convertCustomObjects(
  client: ResourceClient,
  { target, resource }: ResourceRoute,
  clock: Clock,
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
    if (objects.length === 0) return objects;
    const steps = applySchema(objects, custom);
    // Convert list pages in the shared time slice, where they yield to KV writes. In the input
    // queue they would delay the parsing of request bodies.
    return objects.length > OBJECTS_PER_CHANGE
      ? new TimeSlicer(clock).drive(steps, "custom objects")
      : inputQueue.run(client.token, steps);
  };
}

function* applySchema(
  objects: readonly AnyKubeObject[],
  { definition, version }: CustomVersion,
): Generator<void, readonly AnyKubeObject[]> {
  const converted: AnyKubeObject[] = [];
  for (const object of objects) {
    yield;
    converted.push(convertWithoutWebhook(object, definition, version));
  }
  return converted;
}
