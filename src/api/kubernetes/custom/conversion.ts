import { inputQueue } from "../../../lib/platform/index.ts";
import type { AnyKubeObject } from "../../../model/kubernetes/index.ts";
import { convertWithoutWebhook } from "../../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "../client.ts";
import type { CustomVersion, ServedResource } from "../resources.ts";

/** Makes a client return a custom resource's objects in the version of the request. */
export function convertCustomObjects(client: ResourceClient, { custom }: ServedResource): void {
  if (custom === undefined) return;
  client.convert = async (objects) =>
    objects.length === 0 ? objects : inputQueue.run(applySchema(objects, custom));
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
