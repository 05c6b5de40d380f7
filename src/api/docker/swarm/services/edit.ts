import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import type { JsonValue } from "../../../../lib/util/json.ts";
import { isRecord } from "../../../../lib/util/objects.ts";
import {
  type ContainerSpec,
  parseDeliveredImage,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";
import { isOlderApiVersion } from "../api-version.ts";
import { omitTaskVolumeMounts, serializeServiceSpec } from "../json/service.ts";
import { decodeGoJson, selectKnownFields } from "../schemas/go-schema.ts";
import { serviceSpecGoSchema } from "../schemas/service.ts";
import { normalizeServiceSpec } from "./spec.ts";

type Fields = Readonly<Record<string, unknown>>;

/**
 * Applies a Docker client's update to a service spec. Fields and mounts that the client's API
 * version cannot represent are preserved.
 */
export function mergeServiceSpecUpdate(
  stored: ServiceSpec,
  edited: ServiceSpec,
  version: string,
): ServiceSpec {
  const known: unknown = selectKnownFields(
    serviceSpecGoSchema,
    serializeServiceSpec(stored),
    (since) => isOlderApiVersion(version, since),
  );
  const visible = normalizeServiceSpec(decodeGoJson(serviceSpecGoSchema, known as JsonValue).value);
  // A delivered image is never pulled, but the image that replaces it may have to be.
  const needsPull = hasDeliveredImage(stored) && !hasDeliveredImage(edited);
  const main: ContainerSpec = {
    ...stored.TaskTemplate.ContainerSpec,
    ...(needsPull && { PullPolicy: "missing" }),
  };
  const merged = merge(
    withMain(stored, omitTaskVolumeMounts(main)),
    visible,
    edited,
  ) as ServiceSpec;
  const hidden = (main.Mounts ?? []).filter(({ Type }) => Type === "task");
  if (hidden.length === 0) return merged;
  const container = merged.TaskTemplate.ContainerSpec ?? {};
  return withMain(merged, { ...container, Mounts: [...(container.Mounts ?? []), ...hidden] });
}

function hasDeliveredImage({ TaskTemplate }: ServiceSpec): boolean {
  return parseDeliveredImage(TaskTemplate.ContainerSpec?.Image ?? "") !== undefined;
}

function withMain(spec: ServiceSpec, ContainerSpec: ContainerSpec): ServiceSpec {
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } };
}

/**
 * Performs a three-way merge of the stored spec and the client's edited spec. The merge base,
 * `visible`, is the spec that the client would send if it made no edits. Unedited fields keep their
 * stored values.
 */
function merge(stored: unknown, visible: unknown, edited: unknown): unknown {
  if (deepEqual(visible, edited)) return stored;
  if (Array.isArray(stored) && Array.isArray(visible) && Array.isArray(edited))
    return stored.length === visible.length ? mergeItems(stored, visible, edited) : edited;
  if (!isRecord(stored) || !isRecord(visible) || !isRecord(edited)) return edited;
  const names = new Set([...Object.keys(edited), ...Object.keys(stored)]);
  const get = (fields: Fields, name: string): unknown =>
    Object.hasOwn(fields, name) ? fields[name] : undefined;
  const entries = [...names].map(
    (name) => [name, merge(get(stored, name), get(visible, name), get(edited, name))] as const,
  );
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** Matches items by content, because clients reorder lists. */
function mergeItems(stored: unknown[], visible: unknown[], edited: unknown[]): unknown[] {
  if (!stored.some(isRecord)) return edited;
  const unmatched = visible.map((item, at) => ({ item, original: stored[at] }));
  return edited.map((wanted) => {
    const at = unmatched.findIndex(({ item }) => deepEqual(item, wanted));
    return at === -1 ? wanted : unmatched.splice(at, 1)[0]?.original;
  });
}
