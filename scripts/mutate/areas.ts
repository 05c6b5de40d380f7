// The code that is mutated, and the tests that must notice.
import { dirname } from "node:path";

export interface Area {
  readonly name: string;
  /** Directories below `src/`. One that ends in an asterisk omits its subdirectories. */
  readonly sources: readonly (`${string}/` | `${string}/*`)[];
  /** Prefixes of paths below `test/unit/`. */
  readonly tests: readonly string[];
}

export const AREAS: readonly Area[] = [
  { name: "raft", sources: ["cluster/raft/core/"], tests: ["cluster/raft/core/"] },
  { name: "raft-driver", sources: ["cluster/raft/"], tests: ["cluster/raft/"] },
  {
    name: "storage",
    sources: ["cluster/storage/"],
    tests: ["cluster/storage/", "daemon/recovery/"],
  },
  { name: "rpc", sources: ["cluster/rpc/"], tests: ["cluster/rpc/"] },
  { name: "util", sources: ["lib/util/"], tests: ["lib/util/"] },
  { name: "gossip", sources: ["cluster/gossip/core/"], tests: ["cluster/gossip/core/"] },
  {
    name: "recovery",
    sources: ["daemon/recovery/"],
    tests: ["daemon/recovery/", "daemon/backup/continuous", "daemon/roles/install-epoch"],
  },
  {
    name: "epochs",
    sources: ["daemon/roles/history/"],
    tests: ["daemon/roles/server-", "daemon/roles/sole-bootstrap"],
  },
  {
    name: "lifecycle",
    sources: ["daemon/lifecycle/*", "daemon/lifecycle/joining/"],
    tests: ["daemon/lifecycle/", "cluster/storage/repair"],
  },
  {
    name: "backups",
    sources: ["daemon/backup/"],
    tests: ["daemon/backup/", "daemon/roles/backups"],
  },
  {
    name: "receipts",
    sources: ["server/state/receipts/", "server/writes/"],
    tests: ["server/state/receipts", "server/writes/", "server/exactly-once"],
  },
  {
    name: "server",
    sources: [
      "server/*",
      "server/access/",
      "server/endpoints/",
      "server/leader/",
      "server/locks/",
      "server/quota/",
      "server/upgrade/",
      "server/workloads/",
    ],
    tests: ["server/", "api/consul/changes"],
  },
  {
    name: "state",
    sources: ["server/state/"],
    tests: ["server/state/", "server/autopilot", "orchestrator/atomic-plans"],
  },
  {
    name: "restore",
    sources: ["server/state/restore/", "server/state/workloads/restore/"],
    tests: [
      "server/state/restore-",
      "server/state/snapshot",
      "orchestrator/restored-rollout",
      "orchestrator/volume-identity",
      "orchestrator/volume-records",
      "orchestrator/volume-restore",
    ],
  },
  {
    name: "history",
    sources: ["server/history/", "server/state/history/"],
    tests: [
      "server/state/history",
      "server/state/receipts",
      "server/undo",
      "cli/kv-history",
      "cli/kv-plans",
    ],
  },
  { name: "reads", sources: ["server/reads/"], tests: ["server/reads/", "server/blocking"] },
  {
    name: "verification",
    sources: ["server/verification/"],
    tests: ["server/verification", "server/replica-verifier"],
  },
  { name: "acl", sources: ["model/acl/"], tests: ["model/acl/", "server/access/token"] },
  { name: "client", sources: ["api/client/"], tests: ["api/client/", "cli/kv-"] },
  {
    name: "planner",
    sources: ["orchestrator/plan/*", "orchestrator/plan/updates/"],
    tests: [
      "orchestrator/plan/",
      "orchestrator/job",
      "orchestrator/keep-serving",
      "orchestrator/rollouts",
      "orchestrator/stops",
      "orchestrator/updates",
    ],
  },
  {
    name: "volumes",
    sources: ["orchestrator/control/volumes/", "orchestrator/plan/volumes/"],
    tests: [
      "orchestrator/volume",
      "orchestrator/control/volume",
      "orchestrator/plan/slot-resolution",
    ],
  },
  {
    name: "transfers",
    sources: ["orchestrator/transfers/", "orchestrator/control/backups/"],
    tests: ["agent/backup/", "orchestrator/transfers/", "orchestrator/volume-re"],
  },
  {
    name: "controllers",
    sources: ["orchestrator/*", "orchestrator/kubernetes/*"],
    tests: [
      "orchestrator/admissions",
      "orchestrator/atomic-plans",
      "orchestrator/controllers",
      "orchestrator/node",
      "orchestrator/volume-removal",
      "orchestrator/kubernetes/budgets",
      "orchestrator/kubernetes/controllers",
      "orchestrator/kubernetes/pod-",
    ],
  },
  {
    name: "tasks",
    sources: [
      "agent/tasks/*",
      "agent/tasks/docker/data/",
      "agent/tasks/mounts/",
      "agent/tasks/supervisor/",
    ],
    tests: [
      "agent/tasks/controller",
      "agent/tasks/data-",
      "agent/tasks/disk-check",
      "agent/tasks/probes",
      "agent/tasks/reconcile",
      "agent/tasks/reporter",
      "agent/tasks/required-mounts",
      "agent/tasks/restore",
      "agent/tasks/steps",
      "agent/tasks/volume-",
    ],
  },
  {
    name: "volume-jobs",
    sources: ["agent/backup/", "agent/transfer/"],
    tests: ["agent/backup/", "agent/transfer/"],
  },
];

/** Returns the area with the deepest directory that contains a file, such as `src/index.ts`. */
export function findArea(file: string): Area | undefined {
  const containsFile = (source: string): boolean =>
    file.startsWith(`src/${source}`) || `${dirname(file)}/*` === `src/${source}`;
  const matches = AREAS.flatMap((area) =>
    area.sources.filter(containsFile).map(({ length }) => ({ area, length })),
  );
  return matches.sort((a, b) => b.length - a.length)[0]?.area;
}
