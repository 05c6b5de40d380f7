import type { Context } from "koa";
import { inputQueue } from "../../../lib/platform/index.ts";
import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import { getNestedField } from "../../../lib/util/objects.ts";
import type { ResourceRow } from "../../../model/index.ts";
import {
  getResourceInfo,
  KUBERNETES_VERSION,
  splitApiVersion,
} from "../../../model/kubernetes/index.ts";
import {
  getSchemaName,
  getVersionSchema,
  OBJECT_META_SCHEMA,
  OPENAPI_SCHEMAS,
  type OpenApiSchema,
  omitFields,
  SCHEMA_REF_PREFIX,
} from "../../../model/kubernetes/schema/index.ts";
import { listCustomResources } from "./custom/resources.ts";
import type { CustomVersion, ServedResource } from "./interfaces.ts";
import { getApiPath, SERVED_RESOURCES } from "./resources.ts";
import { listPatchTypes } from "./write.ts";

const V2 = "/openapi/v2";
const V3 = "/openapi/v3";
const OPEN_KEYWORD = "x-kubernetes-preserve-unknown-fields";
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
  if (path === V2 && http.get("accept").includes("protobuf")) return Buffer.alloc(0);
  if (path !== V2 && !path.startsWith(V3)) return undefined;
  const served = [...SERVED_RESOURCES, ...listCustomResources(rows)];
  if (path === V3) {
    const paths = served.map(({ view }) => getApiPath(view.apiVersion));
    const entries = paths.map((each) => [each.slice(1), { serverRelativeURL: V3 + each }]);
    return { paths: Object.fromEntries(entries) };
  }
  const resources =
    path === V2 ? served : served.filter(({ view }) => V3 + getApiPath(view.apiVersion) === path);
  if (resources.length === 0) return undefined;
  http.type = "json";
  return inputQueue.run("openapi", encodeDocument(resources, path === V2));
}

/** Encodes one schema per step, because the definitions of one group can take megabytes. */
function* encodeDocument(
  resources: readonly ServedResource[],
  isV2: boolean,
): Generator<void, Buffer> {
  const schemas = new Map<string, OpenApiSchema>();
  for (const resource of resources) {
    if (resource.custom === undefined) collectSchemas(getReference(resource), schemas);
    else {
      collectSchemas(METADATA_REFERENCE, schemas);
      schemas.set(getResourceSchemaName(resource), describeCustomKind(resource.custom));
    }
  }
  const header = JSON.stringify({
    ...(isV2 ? { swagger: "2.0" } : { openapi: "3.0.0" }),
    info: { title: "Kubernetes", version: KUBERNETES_VERSION },
    paths: isV2 ? {} : Object.fromEntries(resources.map(describePath)),
  });
  const [opening, closing] = isV2
    ? ['"definitions":{', "}}"]
    : ['"components":{"schemas":{', "}}}"];
  const parts = [Buffer.from(`${header.slice(0, -1)},${opening}`)];
  for (const [name, schema] of schemas) {
    yield;
    const entry = `${JSON.stringify(name)}:${JSON.stringify(isV2 ? toV2Schema(schema) : schema)}`;
    parts.push(Buffer.from(parts.length > 1 ? `,${entry}` : entry));
  }
  return Buffer.concat([...parts, Buffer.from(closing)]);
}

/** Converts a schema to OpenAPI v2. A value that v2 cannot describe is left unconstrained. */
function toV2Schema(schema: OpenApiSchema): object {
  const { $ref, items, properties, additionalProperties: values } = schema;
  const rest = omitFields(schema, "allOf", "anyOf", "oneOf", "not", "nullable");
  if (getNestedField(schema, "nullable")) return omitFields(rest, "type", "items", "properties");
  if (rest[OPEN_KEYWORD]) return omitFields(rest, OPEN_KEYWORD, "properties");
  const fields = Object.entries(properties ?? {}).map(([name, field]) => [name, toV2Schema(field)]);
  return {
    ...rest,
    $ref: $ref?.replace(SCHEMA_REF_PREFIX, "#/definitions/"),
    items: items && toV2Schema(items),
    properties: properties && Object.fromEntries(fields),
    additionalProperties: typeof values === "object" ? toV2Schema(values) : values,
  };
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
