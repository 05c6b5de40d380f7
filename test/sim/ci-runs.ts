import type { SeedRun, WorldKind } from "./run-seed.ts";

const STORM_MS = 20_000;
const SMALL = "small-logs small-pages small-batches small-buffers slow-ticks";
const CLIENTS = "slow-clients long-locks expiry";
const LOSSY = "message-loss duplicates reordering resets";
const ROUTINE = "agent-restarts deployments";

/** The choices, faults and features of each run that CI makes, by file in `test/sim/seeds`. */
const RUNS = {
  store: [
    `store acls clock-rates ${SMALL}`,
    "store crashes blackouts restarts compactions slow-disks small-logs small-buffers",
    "store partitions server-partitions pauses transfers clock-rates",
    "store acls restores crashes small-batches slow-ticks",
    "store prefix-quota key-history full-disks transfers",
    `store old-version ${LOSSY}`,
    "store hung-disks blackouts small-batches",
    "store leaves force-leaves replacements small-logs",
    "store key-rotations blackouts compactions",
    "store bit-flips encryption crashes compactions verifications",
    "store acls blackouts transfers continuous-backup divergence lost-majority salvage",
    "expiry backup-retention crashes transfers clock-jumps",
  ],
  keys: [
    "mirrors key-history expiry acls small-logs",
    `mirrors key-history acls crashes partitions transfers ${SMALL}`,
    "mirrors key-history expiry restores restarts compactions small-logs small-buffers",
    "mirrors expiry clock-jumps clock-rates pauses blackouts small-batches slow-ticks",
    "mirrors key-history objects acls old-version resets small-pages",
  ],
  operations: [
    "registrations external-checks node-outages catalog local-agent",
    "registrations objects clock-jumps restarts leaves departures",
    `objects access logins operator catalog archive consul-import crashes ${SMALL}`,
    "notifications last-answers partitions",
    "large-lists",
    "health crashes",
    "objects engine tenants promotions demotions transfers",
    `kept-answers acls partitions pauses crashes transfers ${LOSSY}`,
    `held-lists acls restores partitions crashes small-pages ${LOSSY}`,
  ],
  workloads: [
    "swarm swarm-services engine-faults crashes slow-terms",
    "compose partitions restarts small-logs small-batches",
    "kubernetes acls transfers small-logs small-pages slow-ticks",
    "front-ends quota pauses",
    "volumes restarts",
    "volumes restores crashes",
    "backups blackouts",
  ],
  recoveries: [
    `${CLIENTS} prefix-quota renames late-repeats forced-recovery rewind rising-latency`,
    `${CLIENTS} held-upgrade restores shared-backup offline-rewind rising-sync-times`,
    `${CLIENTS} expiring-backups drill lost-disks rising-loss rising-starvation`,
    `${CLIENTS} acls shared-backup lost-quorum isolated-operator rising-sync-errors`,
  ],
  years: [
    `swarm ${ROUTINE} ca-rotations join-token-rotations certificate-renewals rebuilds`,
    `swarm ${ROUTINE} absences lost-routes gossip-key-rotations new-addresses`,
    `swarm ${ROUTINE} snapshot-restores management-token-rotations dns-token-rotations new-names`,
    "swarm absences ca-rotations join-token-rotations gossip-key-rotations dns-token-rotations",
    `${ROUTINE} absences ca-rotations certificate-renewals gossip-key-rotations`,
    `${ROUTINE} snapshot-restores application-token-rotations management-token-rotations`,
    `${ROUTINE} agent-token-rotations dns-token-rotations new-addresses new-names`,
    "reloads lost-routes application-token-expiries agent-token-expiries dns-token-expiries",
  ],
} as const;

/** The events through which CI checks the promises of rollouts. */
export const ROLLOUT_CHAIN = {
  seed: 1,
  kind: "tls",
  events: ["leader-losses", "consul-imports", "snapshot-restores", "new-names", "power-cuts"],
} as const;

export type RunGroup = keyof typeof RUNS;
export const RUN_GROUPS = Object.keys(RUNS) as readonly RunGroup[];
const SPECIAL_WORLDS: Partial<Record<RunGroup, WorldKind>> = { recoveries: "store", years: "year" };

export function listRuns(group: RunGroup): readonly SeedRun[] {
  const world = SPECIAL_WORLDS[group] ?? "agents";
  return RUNS[group].map((names, at) => ({
    world,
    seed: 100 * RUN_GROUPS.indexOf(group) + at + 1,
    stormMs: world === "year" ? 0 : STORM_MS,
    exactly: names.split(" "),
  }));
}
