import { object, text } from "../../../lib/util/schema.ts";
import type { ResourceRow } from "../../../model/index.ts";
import { TOPIC } from "../topics.ts";
import type { ObjectTable } from "./table.ts";

/** The table of Kubernetes objects. Its IDs are ordered by kind and namespace. */
export const RESOURCE_TABLE: ObjectTable<ResourceRow> = {
  shape: (value, path) => {
    const stored = object(object(value, path)["object"], `${path}.object`);
    text(stored["kind"], `${path}.object.kind`);
    object(stored["metadata"], `${path}.object.metadata`);
  },
  topics: (before, after) => [TOPIC.resources((after ?? before)?.object.kind ?? "")],
};
