import type { Context } from "koa";
import { inputQueue } from "../../lib/platform/index.ts";
import type { TreeView } from "../../lib/util/collections/cow-tree.ts";
import type { ResourceRow } from "../../model/index.ts";
import {
  getResourceInfo,
  KUBERNETES_VERSION,
  splitApiVersion,
} from "../../model/kubernetes/index.ts";
import {
  getSchemaName,
  getVersionSchema,
  OBJECT_META_SCHEMA,
  OPENAPI_SCHEMAS,
  type OpenApiSchema,
  SCHEMA_REF_PREFIX,
} from "../../model/kubernetes/schema/index.ts";
import { listCustomResources } from "./custom/resources.ts";
import type { CustomVersion, ServedResource } from "./interfaces.ts";
import { getApiPath, SERVED_RESOURCES } from "./resources.ts";
import { listPatchTypes } from "./write.ts";

const V3 = "/openapi/v3";
const METADATA_REFERENCE = { $ref: SCHEMA_REF_PREFIX + OBJECT_META_SCHEMA };
const WRITE_PARAMETERS = ["dryRun", "fieldManager", "fieldValidation"].map((name) => ({
  name,
  in: "query",
  schema: { type: "string" },
}));

/** Returns the OpenAPI document at a path. Documents are built on demand; clients cache them. */
export async function findOpenApiDocument(
  http: Context,
  rows: TreeView<ResourceRow>,
): Promise<object | undefined> {
  const { path } = http;
  // kubectl needs an OpenAPI v2 document to apply a `List`. An empty body is sufficient, because it
  // is a valid protobuf message.
  if (path === "/openapi/v2") return Buffer.alloc(0);
  if (!path.startsWith(V3)) return undefined;
  const served = [...SERVED_RESOURCES, ...listCustomResources(rows)];
  if (path === V3) {
    const paths = served.map(({ view }) => getApiPath(view.apiVersion));
    const entries = paths.map((each) => [each.slice(1), { serverRelativeURL: V3 + each }]);
    return { paths: Object.fromEntries(entries) };
  }
  const resources = served.filter(({ view }) => V3 + getApiPath(view.apiVersion) === path);
  if (resources.length === 0) return undefined;
  http.type = "json";
  return inputQueue.run("openapi", encodeDocument(resources));
}

/** Encodes one schema per step, because the definitions of one group can take megabytes. */
function* encodeDocument(resources: readonly ServedResource[]): Generator<void, Buffer> {
  const schemas = new Map<string, OpenApiSchema>();
  for (const resource of resources) {
    if (resource.custom === undefined) collectSchemas(getReference(resource), schemas);
    else {
      collectSchemas(METADATA_REFERENCE, schemas);
      schemas.set(getResourceSchemaName(resource), describeCustomKind(resource.custom));
    }
  }
  const header = JSON.stringify({
    openapi: "3.0.0",
    info: { title: "Kubernetes", version: KUBERNETES_VERSION },
    paths: Object.fromEntries(resources.map(describePath)),
  });
  const parts = [Buffer.from(`${header.slice(0, -1)},"components":{"schemas":{`)];
  for (const [name, schema] of schemas) {
    yield;
    const entry = `${JSON.stringify(name)}:${JSON.stringify(schema)}`;
    parts.push(Buffer.from(parts.length > 1 ? `,${entry}` : entry));
  }
  return Buffer.concat([...parts, Buffer.from("}}}")]);
}

function describeCustomKind({ definition, names, version }: CustomVersion): OpenApiSchema {
  const schema = getVersionSchema(version) as OpenApiSchema;
  const text = { type: "string" };
  const properties = { apiVersion: text, kind: text, ...schema.properties };
  return {
    ...schema,
    properties: { ...properties, metadata: METADATA_REFERENCE },
    "x-kubernetes-group-version-kind": [
      { group: definition.spec.group, version: version.name, kind: names.kind },
    ],
  };
}

/**
 * Builds the OpenAPI operation that clients read to discover a kind's schema, patch types and
 * options.
 */
function describePath(resource: ServedResource): readonly [string, object] {
  const { apiVersion, kind } = resource.view;
  const { plural, namespaced } = getResourceInfo(resource.kind);
  const schema = getReference(resource);
  const patch = {
    "x-kubernetes-action": "patch",
    "x-kubernetes-group-version-kind": { ...splitApiVersion(apiVersion), kind },
    parameters: WRITE_PARAMETERS,
    requestBody: {
      content: Object.fromEntries(
        listPatchTypes(resource).map((type) => [type, { schema: { type: "object" } }]),
      ),
    },
    responses: { 200: { description: "OK", content: { "application/json": { schema } } } },
  };
  const scope = namespaced ? "/namespaces/{namespace}" : "";
  return [`${getApiPath(apiVersion)}${scope}/${plural}/{name}`, { patch }];
}

function getReference(resource: ServedResource): OpenApiSchema {
  return { $ref: SCHEMA_REF_PREFIX + getResourceSchemaName(resource) };
}

function getResourceSchemaName({ view: { apiVersion, kind }, custom }: ServedResource): string {
  if (custom === undefined) return getSchemaName(apiVersion, kind);
  const { group, version } = splitApiVersion(apiVersion);
  return [...group.split(".").reverse(), version, kind].join(".");
}

function collectSchemas(
  schema: OpenApiSchema | undefined,
  found: Map<string, OpenApiSchema>,
): void {
  if (schema === undefined) return;
  const name = schema.$ref?.slice(SCHEMA_REF_PREFIX.length) ?? "";
  const referenced = found.has(name) ? undefined : OPENAPI_SCHEMAS[name];
  if (referenced !== undefined) found.set(name, referenced);
  const { items, additionalProperties, properties = {} } = schema;
  for (const child of [referenced, items, additionalProperties, ...Object.values(properties)])
    collectSchemas(child, found);
}
