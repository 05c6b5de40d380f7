/**
 * Maximum number of values in a Compose file after expanding aliases. Large files have a few
 * thousand.
 */
export const MAX_COMPOSE_VALUES = 100_000;
