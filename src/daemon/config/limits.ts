/**
 * Maximum size of a configuration file. The largest real files, with thousands of services, are a
 * few megabytes.
 */
export const MAX_CONFIG_FILE_BYTES = 64 * 1024 * 1024;
/**
 * Maximum number of candidate addresses to list in an error. A container host may have hundreds.
 */
export const MAX_ADDRESSES_IN_ERROR_MESSAGE = 10;
