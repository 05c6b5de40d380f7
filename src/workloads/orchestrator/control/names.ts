import type { RandomSource } from "../../../lib/platform/index.ts";
import { createInvalidSpecError } from "./errors.ts";

const DNS = /^[a-zA-Z0-9](?:[-_]*[A-Za-z0-9]+)*$/;
const FILE = /^[a-zA-Z0-9]+(?:[a-zA-Z0-9-_.]*[a-zA-Z0-9])?$/;
const MAX_DNS = 63;
const MAX_FILE = 64;

/**
 * Checks that a service or network name is a valid DNS label. Throws SwarmKit's error otherwise.
 */
export function checkDnsName(name: string): void {
  if (name === "") throw createInvalidSpecError("meta: name must be provided");
  if (!DNS.test(name)) throw createInvalidSpecError("name must be valid as a DNS name component");
  if (name.length > MAX_DNS)
    throw createInvalidSpecError(`name must be ${MAX_DNS} characters or fewer`);
}

/** Validates a secret or config name, which may contain dots. */
export function validateSecretOrConfigName(name: string): void {
  if (name === "") throw createInvalidSpecError("name must be provided");
  if (name.length > MAX_FILE || !FILE.test(name)) {
    throw createInvalidSpecError(
      `invalid name, only ${MAX_FILE} [a-zA-Z0-9-_.] characters allowed, and the start and end character must be [a-zA-Z0-9]`,
    );
  }
}

const ADJECTIVES = [
  "amber",
  "brisk",
  "calm",
  "clear",
  "cosy",
  "deep",
  "eager",
  "fair",
  "gentle",
  "keen",
  "lively",
  "mellow",
  "neat",
  "quick",
  "quiet",
  "sunny",
];
const NOUNS = [
  "anchor",
  "beacon",
  "bridge",
  "brook",
  "canal",
  "cedar",
  "comet",
  "delta",
  "ferry",
  "harbor",
  "island",
  "lantern",
  "meadow",
  "orbit",
  "pier",
  "reef",
];

/** Generates a name for a service that was created without one. */
export function generateServiceName(random: RandomSource): string {
  return `${ADJECTIVES[random.int(ADJECTIVES.length)]}_${NOUNS[random.int(NOUNS.length)]}${random.int(10_000)}`;
}
