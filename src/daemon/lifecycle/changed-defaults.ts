// The upgrade steps of the current release that depend on an agent's configuration.
import { KVORUM_VERSION } from "../../model/index.ts";
import { getSetting } from "../config/index.ts";
import type { StartOptions } from "../roles/index.ts";

interface Site extends Pick<StartOptions, "config" | "identity"> {
  /** Whether `kvorum init` or `swarm join` has made the agent a member. */
  readonly isMember: boolean;
}

interface ChangedDefault {
  /** The settings with which a configuration makes its own choice, whatever their values. */
  readonly choices: readonly string[];
  readonly applies: (site: Site) => boolean;
  /** The change, and the step. */
  readonly message: string;
}

/** The first commit of each release empties this list. */
const CHANGED_DEFAULTS: readonly ChangedDefault[] = [];

/** Describes the changed defaults that apply to an agent, and on which it has made no choice. */
export function listChangedDefaults(site: Site, changes = CHANGED_DEFAULTS): string[] {
  const isSet = (key: string): boolean => getSetting(site.config.explicit, key) !== undefined;
  return changes
    .filter(({ choices, applies }) => !choices.some(isSet) && applies(site))
    .map(({ message }) => `Changed in ${KVORUM_VERSION}: ${message}`);
}
