// The upgrade steps of the current release that depend on an agent's configuration.
import { parseAddress } from "../../lib/platform/index.ts";
import { getSetting, type RuntimeConfig } from "../config/index.ts";
import {
  getPendingCertificate,
  isAclDefaultDeny,
  isLoopbackIp,
  parseConfiguredWatches,
  type StartOptions,
} from "../roles/index.ts";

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

export const CHANGED_DEFAULTS = {
  continuousBackup: {
    choices: ["backup.continuous"],
    applies: ({ config }) => config.server && config.backup.directory !== "",
    message:
      "The backup in backup.directory is continuous. Set backup.continuous = false for snapshots alone, which need fewer requests on S3",
  },
  olderVolumeBackups: {
    choices: ["backup.retain_days", "backup.retain_months"],
    applies: ({ config }) => config.server && config.backup.repository !== "",
    message:
      "Volumes keep up to 26 older backups, so the repository grows. Set backup.retain_days and backup.retain_months to 0 to keep only the recent ones",
  },
  savedTokens: {
    choices: ["acl.enable_token_persistence"],
    applies: ({ config, isMember }) => config.access.enabled && !isMember,
    message:
      "Tokens from `acl set-agent-token` are saved in the data directory. Set acl.enable_token_persistence = false to keep them off the disk",
  },
  watchesAtStart: {
    choices: [],
    applies: ({ config }) =>
      parseConfiguredWatches(config).some(
        ({ fireAtStart }, at) => fireAtStart && config.watches[at]?.["fire_on_start"] === undefined,
      ),
    message:
      "A watch runs its handler at each start, and retries one that fails. Set fire_on_start = false in a watch whose handler must not see a state twice",
  },
  administrators: {
    choices: ["http_config.allow_admin_from"],
    applies: ({ config, isMember }) =>
      servesOtherMachines(config) && !isMember && !isAclDefaultDeny(config),
    message:
      "Workloads, script checks and the keyring need an administrator. If other machines use them through this agent, list their networks in http_config.allow_admin_from",
  },
  webPages: {
    choices: ["http_config.allowed_hosts"],
    applies: ({ config }) => config.ui.enabled && servesOtherMachines(config),
    message:
      "Other sites' web pages can use no route. If you open the UI under a name that is not this machine's, add it to http_config.allowed_hosts",
  },
  dnsCache: {
    choices: ["dns_config.cache_max_age"],
    applies: ({ config }) => config.dns.useCache,
    message:
      "dns_config.use_cache reuses a prepared query's or another datacenter's answer for one second. Set dns_config.cache_max_age for a longer time",
  },
  issuedHttps: {
    choices: [],
    applies: (site) => getPendingCertificate(site) !== undefined,
    message:
      "This server serves HTTPS with a certificate from the cluster's CA. Remove ports.https if you relied on its being ignored",
  },
} as const satisfies Readonly<Record<string, ChangedDefault>>;

/** Describes the changed defaults that apply to an agent, and on which it has made no choice. */
export function listChangedDefaults(site: Site): string[] {
  const isSet = (key: string): boolean => getSetting(site.config.explicit, key) !== undefined;
  return Object.values<ChangedDefault>(CHANGED_DEFAULTS)
    .filter(({ choices, applies }) => !choices.some(isSet) && applies(site))
    .map(({ message }) => `Changed in 0.9.0: ${message}`);
}

function servesOtherMachines({ http }: RuntimeConfig): boolean {
  return [...http.listen, ...http.secureListen].some(
    (address) => !address.startsWith("unix:") && !isLoopbackIp(parseAddress(address).host),
  );
}
