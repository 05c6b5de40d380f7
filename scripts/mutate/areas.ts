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
    tests: [
      "daemon/recovery/",
      "daemon/backup/continuous",
      "daemon/backup/unreadable",
      "daemon/roles/install-epoch",
    ],
  },
  {
    name: "epochs",
    sources: ["daemon/roles/history/"],
    tests: ["daemon/roles/server-", "daemon/roles/sole-bootstrap"],
  },
  {
    name: "lifecycle",
    sources: ["daemon/lifecycle/", "workloads/daemon/*", "workloads/daemon/joining/"],
    tests: ["daemon/lifecycle/", "workloads/daemon/", "cluster/storage/repair"],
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
    tests: ["server/state/", "server/autopilot", "workloads/orchestrator/atomic-plans"],
  },
  {
    name: "restore",
    sources: ["server/state/restore/", "server/state/workloads/restore/"],
    tests: [
      "server/state/restore-",
      "server/state/snapshot",
      "workloads/orchestrator/restored-rollout",
      "workloads/orchestrator/volume-identity",
      "workloads/orchestrator/volume-records",
      "workloads/orchestrator/volume-restore",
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
  {
    name: "reads",
    sources: ["server/reads/"],
    tests: [
      "server/reads/",
      "server/blocking",
      "server/catalog-read-cache",
      "server/fast-reads",
      "server/lagging-",
      "server/large-reads/limiter",
      "server/large-reads/sharing",
      "server/large-reads/snapshots",
    ],
  },
  {
    name: "verification",
    sources: ["server/verification/"],
    tests: ["server/verification", "server/replica-verifier"],
  },
  { name: "acl", sources: ["model/acl/"], tests: ["model/acl/", "server/access/token"] },
  { name: "discovery", sources: ["agent/discovery/"], tests: ["agent/discovery/"] },
  { name: "answers", sources: ["agent/answers/"], tests: ["agent/answers/"] },
  { name: "acl-apply", sources: ["cli/consul/acl/apply/"], tests: ["cli/acl-apply"] },
  {
    name: "template",
    sources: ["cli/template/*", "cli/template/inputs/"],
    tests: ["cli/template/"],
  },
  { name: "client", sources: ["api/client/"], tests: ["api/client/", "cli/kv-"] },
  {
    name: "planner",
    sources: ["workloads/orchestrator/plan/*", "workloads/orchestrator/plan/updates/"],
    tests: [
      "workloads/orchestrator/plan/",
      "workloads/orchestrator/job",
      "workloads/orchestrator/keep-serving",
      "workloads/orchestrator/rollouts",
      "workloads/orchestrator/stops",
      "workloads/orchestrator/updates",
    ],
  },
  {
    name: "volumes",
    sources: ["workloads/orchestrator/control/volumes/", "workloads/orchestrator/plan/volumes/"],
    tests: [
      "workloads/orchestrator/volume",
      "workloads/orchestrator/control/volume",
      "workloads/orchestrator/plan/slot-resolution",
    ],
  },
  {
    name: "transfers",
    sources: ["workloads/orchestrator/transfers/", "workloads/orchestrator/control/backups/"],
    tests: [
      "workloads/agent/backup/",
      "workloads/orchestrator/transfers/",
      "workloads/orchestrator/volume-re",
    ],
  },
  {
    name: "controllers",
    sources: ["workloads/orchestrator/*", "workloads/orchestrator/kubernetes/*"],
    tests: [
      "workloads/orchestrator/admissions",
      "workloads/orchestrator/atomic-plans",
      "workloads/orchestrator/controllers",
      "workloads/orchestrator/node",
      "workloads/orchestrator/volume-removal",
      "workloads/orchestrator/kubernetes/budgets",
      "workloads/orchestrator/kubernetes/controllers",
      "workloads/orchestrator/kubernetes/pod-",
    ],
  },
  {
    name: "tasks",
    sources: [
      "workloads/agent/tasks/*",
      "workloads/agent/tasks/docker/data/",
      "workloads/agent/tasks/mounts/",
      "workloads/agent/tasks/supervisor/",
    ],
    tests: [
      "workloads/agent/data-safety",
      "workloads/agent/tasks/controller",
      "workloads/agent/tasks/data-",
      "workloads/agent/tasks/disk-check",
      "workloads/agent/tasks/probes",
      "workloads/agent/tasks/reconcile",
      "workloads/agent/tasks/reporter",
      "workloads/agent/tasks/restore",
      "workloads/agent/tasks/steps",
      "workloads/agent/tasks/volume-",
    ],
  },
  {
    name: "volume-jobs",
    sources: ["workloads/agent/backup/", "workloads/agent/transfer/"],
    tests: ["workloads/agent/backup/", "workloads/agent/transfer/"],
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
