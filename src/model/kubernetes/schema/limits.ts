/** Maximum size of a request body or of a patched object, as in Kubernetes. */
export const MAX_BODY_BYTES = 3 * 1024 * 1024;
/**
 * Maximum nesting depth of a request body. The deepest real objects are definitions of
 * custom resources, with about 45 levels.
 */
export const MAX_BODY_DEPTH = 100;
/**
 * The size that a YAML node or a copied empty object counts for against `MAX_BODY_BYTES`. Aliases
 * and patches then create about as many objects as a JSON body may have.
 */
export const JSON_CONTAINER_BYTES = 30;
