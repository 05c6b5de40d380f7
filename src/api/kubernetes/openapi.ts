import { getResourceInfo, KUBERNETES_VERSION } from "../../model/kubernetes/index.ts";
import {
  getSchemaName,
  OPENAPI_SCHEMAS,
  type OpenApiSchema,
  SCHEMA_REF_PREFIX,
} from "../../model/kubernetes/schema/index.ts";
import {
  API_VERSIONS,
  getApiPath,
  SERVED_RESOURCES,
  type ServedResource,
  splitApiVersion,
} from "./resources.ts";
import { PATCH_TYPES } from "./write.ts";

const V3 = "/openapi/v3";
const WRITE_PARAMETERS = ["dryRun", "fieldManager", "fieldValidation"].map((name) => ({
  name,
  in: "query",
  schema: { type: "string" },
}));

/** Returns the OpenAPI document at a path. Documents are built on demand; clients cache them. */
export function findOpenApiDocument(path: string): object | undefined {
  // kubectl needs an OpenAPI v2 document to apply a `List`. An empty body is sufficient, because it
  // is a valid protobuf message.
  if (path === "/openapi/v2") return Buffer.alloc(0);
  if (path === V3) {
    const paths = API_VERSIONS.map(getApiPath);
    const entries = paths.map((each) => [each.slice(1), { serverRelativeURL: V3 + each }]);
    return { paths: Object.fromEntries(entries) };
  }
  const apiVersion = API_VERSIONS.find((each) => V3 + getApiPath(each) === path);
  return apiVersion === undefined ? undefined : buildDocument(apiVersion);
}

function buildDocument(apiVersion: string): object {
  const resources = SERVED_RESOURCES.filter(({ view }) => view.apiVersion === apiVersion);
  const schemas = new Map<string, OpenApiSchema>();
  for (const { kind } of resources) collectSchemas(getReference(apiVersion, kind), schemas);
  return {
    openapi: "3.0.0",
    info: { title: "Kubernetes", version: KUBERNETES_VERSION },
    paths: Object.fromEntries(resources.map(describePath)),
    components: { schemas: Object.fromEntries(schemas) },
  };
}

/**
 * Builds the OpenAPI operation that clients read to discover a kind's schema, patch types and
 * options.
 */
function describePath({ kind, view: { apiVersion } }: ServedResource): readonly [string, object] {
  const { plural, namespaced } = getResourceInfo(kind);
  const schema = getReference(apiVersion, kind);
  const patch = {
    "x-kubernetes-action": "patch",
    "x-kubernetes-group-version-kind": { ...splitApiVersion(apiVersion), kind },
    parameters: WRITE_PARAMETERS,
    requestBody: {
      content: Object.fromEntries(
        PATCH_TYPES.map((type) => [type, { schema: { type: "object" } }]),
      ),
    },
    responses: { 200: { description: "OK", content: { "application/json": { schema } } } },
  };
  const scope = namespaced ? "/namespaces/{namespace}" : "";
  return [`${getApiPath(apiVersion)}${scope}/${plural}/{name}`, { patch }];
}

function getReference(apiVersion: string, kind: string): OpenApiSchema {
  return { $ref: SCHEMA_REF_PREFIX + getSchemaName(apiVersion, kind) };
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
