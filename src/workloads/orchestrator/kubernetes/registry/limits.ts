/**
 * Maximum size of an object as JSON. The limit matches etcd's default, and is large enough for a
 * maximum-size secret in base64.
 */
export const MAX_OBJECT_BYTES = 1.5 * 1024 * 1024;
/** Kubernetes' limits for the data of a ConfigMap or Secret, and for all annotations. */
export const MAX_DATA_BYTES = 1024 * 1024;
export const MAX_ANNOTATION_BYTES = 256 * 1024;
/**
 * Maximum cost of one CEL expression, and of all rules for one object. A unit is about one node of
 * an expression. An expression cannot yield, and reaches its limit in about 30 ms.
 */
export const MAX_EXPRESSION_COST = 150_000;
export const MAX_OBJECT_RULE_COST = 20 * MAX_EXPRESSION_COST;
export const CHARACTERS_PER_COST = 16;
export const MAX_EXPRESSION_LENGTH = 8_192;
/** Maximum product of a regular expression's size and the length of the text that it searches. */
export const MAX_MATCH_STEPS = 300_000;
/** Maximum number of compiled regular expressions, and of compiled CEL expressions, in memory. */
export const MAX_CACHED_EXPRESSIONS = 2_000;
/** Validation of a custom object or a definition stops after this many errors. */
export const MAX_SCHEMA_ERRORS = 100;
