// What a start refuses, decided without starting. Each check calls the code that refuses at startup.
import { checkConfiguredDefinitions } from "../../agent/discovery/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { PeerAdmission } from "./access/peer-admission.ts";
import { AgentTlsManager } from "./agent-security.ts";
import { getPendingCertificate, loadHttpsOptions } from "./https.ts";
import { getServiceAndCheckDefinitions } from "./local-agent.ts";
import { openPeerAdmission } from "./membership/pools.ts";
import type { NodeOptions } from "./options.ts";
import { parseConfiguredWatches } from "./watches.ts";

export type StartOptions = Pick<
  NodeOptions,
  "config" | "platform" | "identity" | "isOutsideCluster"
>;

/**
 * `settings` need nothing but the configuration. `files` read the files that it names. `peers` also
 * read the data directory, and presume that `files` have passed.
 */
export type StartCheckInput = "settings" | "files" | "peers";

interface StartCheck {
  readonly input: StartCheckInput;
  /** Throws a `KvorumError` if the agent would not start. Changes nothing. */
  readonly run: (options: StartOptions) => unknown;
}

export const START_CHECKS = {
  watches: { input: "settings", run: ({ config }) => parseConfiguredWatches(config) },
  definitions: {
    input: "settings",
    run: ({ config }) =>
      checkConfiguredDefinitions(getServiceAndCheckDefinitions(config), config.agent.localPrograms),
  },
  gossipPort: { input: "settings", run: ({ config }) => checkClientHasGossip(config) },
  rpcCertificates: { input: "files", run: openTls },
  httpsCertificate: {
    input: "files",
    run: (options) =>
      loadHttpsOptions(options.config, options.platform.files, getPendingCertificate(options)),
  },
  admission: { input: "peers", run: previewPeerAdmission },
} as const satisfies Readonly<Record<string, StartCheck>>;

/** Rejects with the first reason why an agent would not start with these options. */
export async function runStartChecks(options: StartOptions, only?: StartCheckInput): Promise<void> {
  for (const { input, run } of Object.values<StartCheck>(START_CHECKS))
    if (only === undefined || input === only) await run(options);
}

/** Returns the rules for peers with which the agent would start. Rejects as the start would. */
export async function previewPeerAdmission(options: StartOptions): Promise<PeerAdmission> {
  return openPeerAdmission(options, await openTls(options));
}

export function checkClientHasGossip({ server, gossip }: RuntimeConfig): void {
  if (!server && gossip.lan === undefined)
    throw new KvorumError(
      "config",
      "A client finds its servers by gossip: ports.serf_lan cannot be off",
    );
}

function openTls({ config, platform, identity }: StartOptions): Promise<AgentTlsManager> {
  return AgentTlsManager.open(config, platform.files, identity);
}
