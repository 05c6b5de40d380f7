/** A configuration file: the largest real ones, with thousands of services, are some megabytes. */
export const maxConfigFileBytes = 64 * 1024 * 1024;
/** Addresses that are listed when several could be meant: a host of containers may have hundreds. */
export const ADDRESSES_SHOWN_MAX = 10;
