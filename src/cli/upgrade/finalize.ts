import { setTimeout } from "node:timers/promises";
import type { Client } from "../../api/client/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type ClusterOverview,
  PREVIOUS_RELEASE,
  UPGRADE_HOLD_KEY,
  type UpgradeStatus,
} from "../../model/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { runWithClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import { formatServerVersions } from "./format.ts";

const POLL_MS = 500;
/** The timeout is long because the leader first saves a snapshot, and the store may be large. */
const TIMEOUT_MS = 120_000;

export const finalizeUpgradeCommand: Command = {
  usage: "operator finalize-upgrade [options]",
  writes: true,
  help: `Ends the trial of an upgrade. Checks that every server is upgraded, deletes the key ${UPGRADE_HOLD_KEY}, and waits until the cluster uses the new data format. Version ${PREVIOUS_RELEASE.name} cannot read that format.`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS.filter(({ name }) => name === "datacenter")],
  flags: [],
  run: runWithClient("Error finalizing the upgrade", async (client, _flags, terminal) => {
    const upgrade = await fetchUpgradeStatus(client);
    checkCanFinalize(upgrade);
    await client.ask("DELETE", `/v1/kv/${UPGRADE_HOLD_KEY}`);
    await waitUntilFinalized(client);
    terminal.print(escapeToSingleLine(`The upgrade to ${upgrade.Version} is final`));
    if (upgrade.Finalized)
      terminal.error(
        "Note: the cluster already used this data format, so the servers' versions were not checked",
      );
    return 0;
  }),
};

async function fetchUpgradeStatus(client: Client): Promise<UpgradeStatus | undefined> {
  const { body } = await client.ask("GET", "/v1/internal/ui/overview", { query: client.readQuery });
  return (JSON.parse(body.toString("utf8")) as ClusterOverview).Upgrade;
}

function checkCanFinalize(upgrade: UpgradeStatus | undefined): asserts upgrade is UpgradeStatus {
  if (upgrade === undefined)
    throw new KvorumError(
      "unavailable",
      "Cannot read the servers' versions. Check that every server is upgraded, that the cluster has a leader, and that the token has operator:read",
    );
  if (upgrade.Outdated.length === 0 && upgrade.Unreachable.length === 0) return;
  const versions = escapeToSingleLine(formatServerVersions(upgrade));
  throw new KvorumError(
    "conflict",
    `Not every server runs the new version (${versions}). Upgrade, start or remove those servers first`,
  );
}

async function waitUntilFinalized(client: Client): Promise<void> {
  for (let waitedMs = 0; waitedMs < TIMEOUT_MS; waitedMs += POLL_MS) {
    if ((await fetchUpgradeStatus(client))?.Finalized === true) return;
    await setTimeout(POLL_MS);
  }
  throw new KvorumError(
    "timeout",
    'The hold is removed, but the leader has not finished and keeps trying. Run "kvorum status" for the reason',
  );
}
