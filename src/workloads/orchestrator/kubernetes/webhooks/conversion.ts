import { inputQueue } from "../../../../lib/platform/index.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import type {
  AnyKubeObject,
  CustomResourceDefinition,
} from "../../../../model/kubernetes/index.ts";
import {
  convertWithoutWebhook,
  createBadRequestError,
  decodeObject,
  getStructType,
  OBJECT_META_SCHEMA,
  omitFields,
  StatusError,
  toArrayOrEmpty,
  toObjectOrEmpty,
} from "../../../../model/kubernetes/schema/index.ts";
import { generateUuid } from "../../../../server/index.ts";
import { callWebhook, WebhookCallError, type WebhookContext } from "./client.ts";
import { CONVERSION_TIMEOUT_MS } from "./limits.ts";

/**
 * Converts custom objects to a version of their definition, with its webhook if it has one. Throws
 * `StatusError` with code 500 if the webhook fails.
 */
export async function convertObjects(
  context: WebhookContext,
  definition: CustomResourceDefinition,
  objects: readonly AnyKubeObject[],
  apiVersion: string,
): Promise<readonly AnyKubeObject[]> {
  const { group, versions, conversion, names } = definition.spec;
  const version = versions.find(({ name }) => `${group}/${name}` === apiVersion);
  if (version === undefined) throw createBadRequestError(`${apiVersion} is not defined`);
  const others = objects.filter((object) => object.apiVersion !== apiVersion);
  let results = new Map<object, object>();
  try {
    if (conversion.strategy === "Webhook" && others.length > 0)
      results = await requestConversion(context, definition, others, apiVersion);
  } catch (error) {
    if (!(error instanceof WebhookCallError)) throw error;
    const message = `conversion webhook for ${apiVersion}, Kind=${names.kind} failed: ${error.message}`;
    throw new StatusError(500, "InternalError", message);
  }
  const converted: AnyKubeObject[] = [];
  for (const object of objects) {
    const result = results.get(object) ?? object;
    converted.push(
      await inputQueue.call("webhooks", () => convertWithoutWebhook(result, definition, version)),
    );
  }
  return converted;
}

/** Calls a definition's webhook, and maps each object to its converted form. */
async function requestConversion(
  context: WebhookContext,
  { spec: { conversion, names } }: CustomResourceDefinition,
  objects: readonly AnyKubeObject[],
  desiredAPIVersion: string,
): Promise<Map<object, object>> {
  const { clientConfig = {}, conversionReviewVersions = [] } = conversion.webhook ?? {};
  const uid = generateUuid(context.platform.random);
  const review = {
    apiVersion: `apiextensions.k8s.io/${conversionReviewVersions.includes("v1") ? "v1" : "v1beta1"}`,
    kind: "ConversionReview",
    request: {
      uid,
      desiredAPIVersion,
      objects: objects.map((each) => ({ ...each, kind: names.kind })),
    },
  };
  const reply = await callWebhook(context, clientConfig, review, CONVERSION_TIMEOUT_MS);
  const response = toObjectOrEmpty(getNestedField(reply, "response"));
  const { status, message } = toObjectOrEmpty(response["result"]);
  if (response["uid"] !== uid) throw new WebhookCallError("the response has the wrong uid");
  if (status !== "Success")
    throw new WebhookCallError(typeof message === "string" ? message : "the result is not Success");
  const results = toArrayOrEmpty(response["convertedObjects"]).map(toObjectOrEmpty);
  return new Map(
    objects.map((object, at) => {
      const { kind, metadata } = object;
      const result = results[at];
      if (
        result?.["apiVersion"] !== desiredAPIVersion ||
        getNestedField(result, "metadata.name") !== metadata.name
      )
        throw new WebhookCallError(`the response lacks ${metadata.name} in ${desiredAPIVersion}`);
      // Of the metadata, a webhook may change only the labels and annotations.
      const { labels, annotations } = toObjectOrEmpty(result["metadata"]);
      const changed = decodeObject(
        { labels, annotations },
        getStructType(OBJECT_META_SCHEMA),
      ).value;
      const kept = omitFields(metadata, "labels", "annotations");
      return [object, { ...result, kind, metadata: { ...kept, ...changed } }];
    }),
  );
}
