/**
 * Maximum size of an object as JSON. The limit matches etcd's default, and is large enough for a
 * maximum-size secret in base64.
 */
export const MAX_OBJECT_BYTES = 1.5 * 1024 * 1024;
/**
 * Maximum nesting depth of an object. The deepest real objects are definitions of custom
 * resources, with about 45 levels.
 */
export const MAX_OBJECT_DEPTH = 100;
/** Kubernetes' limits for the data of a ConfigMap or Secret, and for all annotations. */
export const MAX_DATA_BYTES = 1024 * 1024;
export const MAX_ANNOTATION_BYTES = 256 * 1024;
/**
 * Maximum attempts for a write that conflicts with concurrent writes. After that, the client
 * receives a conflict error.
 */
export const MAX_WRITE_ATTEMPTS = 16;
export const FIRST_NODE_PORT = 30_000;
export const LAST_NODE_PORT = 32_767;
/** Maximum stabilization window and policy period of an autoscaler, as in Kubernetes. */
export const MAX_HPA_WINDOW_SECONDS = 3600;
export const MAX_HPA_PERIOD_SECONDS = 1800;
