import { getNestedField } from "../../../../lib/util/objects.ts";
import { findDefinition, getResource, type ResourceTarget } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  type CustomResourceDefinition,
  type DefinitionVersion,
  getApiVersion,
  isResourceKind,
} from "../../../../model/kubernetes/index.ts";
import {
  createNotFoundError,
  getCustomType,
  withNestedField,
} from "../../../../model/kubernetes/schema/index.ts";
import type { ReviewCodec } from "../webhooks/admission.ts";
import type { WebhookContext } from "../webhooks/client.ts";
import { convertObjects } from "../webhooks/conversion.ts";
import { decodeInput } from "./write.ts";

/** Decodes the objects of one request, and converts them for its webhooks. */
export class ObjectCodec implements ReviewCodec {
  /** The version of the request, followed by the other served versions. */
  readonly apiVersions: readonly [string, ...string[]];
  readonly definition: CustomResourceDefinition | undefined;
  readonly #context: WebhookContext;
  readonly #target: ResourceTarget;

  /** Throws 404 for a custom kind that is not defined. A built-in kind has one version. */
  constructor(context: WebhookContext, target: ResourceTarget, apiVersion: string) {
    const { kind } = target;
    this.#context = context;
    this.#target = target;
    if (isResourceKind(kind)) {
      this.apiVersions = [getApiVersion(kind)];
      return;
    }
    this.definition = findDefinition(context.view().resources, kind);
    if (this.definition === undefined) throw createNotFoundError(target);
    const { group, versions } = this.definition.spec;
    const served = versions.filter(({ served }) => served).map(({ name }) => `${group}/${name}`);
    this.apiVersions = [apiVersion, ...served];
  }

  /** Returns a custom resource's version. Throws 404 if the definition lacks it. */
  getVersion(apiVersion = this.apiVersions[0]): DefinitionVersion {
    const { group, versions = [] } = this.definition?.spec ?? {};
    const version = versions.find(({ name }) => `${group}/${name}` === apiVersion);
    if (version === undefined) throw createNotFoundError(this.#target);
    return version;
  }

  decode(input: unknown, apiVersion = this.apiVersions[0]): AnyKubeObject {
    const custom = this.definition && {
      apiVersion,
      type: getCustomType(this.getVersion(apiVersion)),
    };
    return decodeInput(input, this.#target, custom);
  }

  async convert(object: AnyKubeObject, apiVersion = this.apiVersions[0]): Promise<AnyKubeObject> {
    if (this.definition === undefined) return object;
    const [converted = object] = await convertObjects(
      this.#context,
      this.definition,
      [object],
      apiVersion,
    );
    return converted;
  }

  async show(object: AnyKubeObject, apiVersion: string): Promise<Record<string, unknown>> {
    const { kind, namespace, name } = this.#target;
    const row = getResource(this.#context.view().resources, kind, namespace, name);
    const converted = await this.convert(object, apiVersion);
    const metadata = { ...converted.metadata, name: object.metadata.name || undefined };
    return {
      ...converted,
      metadata: { ...metadata, ...(row && { resourceVersion: String(row.modifyIndex) }) },
      kind: this.definition?.spec.names.kind ?? kind,
    };
  }

  restore(patched: unknown, _object: AnyKubeObject, apiVersion: string): Promise<AnyKubeObject> {
    return this.convert(this.decode(patched, apiVersion));
  }

  /** Returns a codec that shows webhooks the `Scale` of an object. */
  forScale(): ReviewCodec {
    const paths = this.definition && this.getVersion().subresources?.scale;
    const specPath = paths?.specReplicasPath.slice(1) ?? "spec.replicas";
    const statusPath = paths?.statusReplicasPath.slice(1) ?? "status.replicas";
    return {
      show: async (object) => ({
        apiVersion: "autoscaling/v1",
        kind: "Scale",
        metadata: { name: object.metadata.name, namespace: object.metadata.namespace },
        spec: { replicas: getNestedField(object, specPath) },
        status: { replicas: getNestedField(object, statusPath) ?? 0 },
      }),
      restore: async (scale, object) =>
        this.decode(
          withNestedField({ ...object }, specPath, getNestedField(scale, "spec.replicas") ?? 0),
        ),
    };
  }
}
