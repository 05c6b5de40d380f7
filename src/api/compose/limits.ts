/**
 * Maximum number of values in a Compose file after expanding aliases. Large files have a few
 * thousand.
 */
export const MAX_EXPANDED_YAML_NODES = 100_000;
/** Maximum size of a Compose or env file. The largest public Compose files have about 100 kB. */
export const MAX_TEXT_FILE_BYTES = 4 * 1024 * 1024;
/** Maximum number of Compose files in a project, counting each `include` and `extends`. */
export const MAX_COMPOSE_FILES = 500;
/** Maximum length of a chain of `extends`, which the loader follows recursively. */
export const MAX_EXTENDS_DEPTH = 100;
/** Maximum depth of `${A:-${B:-…}}`, which the interpolator follows recursively. */
export const MAX_INTERPOLATION_DEPTH = 32;
/** Maximum length of an interpolated value. Variables in env files can expand exponentially. */
export const MAX_INTERPOLATED_LENGTH = 1024 * 1024;
/**
 * Maximum number of ports that a service can have after port ranges are expanded. The limit allows
 * every TCP port and every UDP port.
 */
export const MAX_SERVICE_PORTS = 2 * 65_535;
/** Loading stops after this many errors, because users are unlikely to read more. */
export const MAX_COMPOSE_ERRORS = 100;
/** Maximum size of an uploaded Compose or env file. */
export const MAX_UPLOAD_TEXT_BYTES = 256 * 1024;
/**
 * The `ExpansionBudget` of an uploaded project. A 100 kB Compose file uses about a third of this
 * budget.
 */
export const MAX_UPLOAD_EXPANDED_VALUES = 500_000;
/** Maximum number of services, secrets and configs in an uploaded project. */
export const MAX_UPLOAD_OBJECTS = 1_000;
/** More ports than this cannot fit in a service's 256 KiB, because each takes over 54 bytes. */
export const MAX_DEPLOYED_PORTS = 5_000;
