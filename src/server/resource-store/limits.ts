/** Maximum size of an object as JSON. It fits a full secret in base64, and is etcd's default. */
export const MAX_OBJECT_BYTES = 1.5 * 1024 * 1024;
/** Maximum nesting of an object. The deepest real ones, with `managedFields`, have about 16. */
export const MAX_OBJECT_DEPTH = 40;
/** Kubernetes' limits for the data of a ConfigMap or Secret, and for all annotations. */
export const MAX_DATA_BYTES = 1024 * 1024;
export const MAX_ANNOTATION_BYTES = 256 * 1024;
/** Attempts at a write that loses against concurrent ones, before the client gets a conflict. */
export const MAX_WRITE_ATTEMPTS = 16;
export const FIRST_NODE_PORT = 30_000;
export const LAST_NODE_PORT = 32_767;
