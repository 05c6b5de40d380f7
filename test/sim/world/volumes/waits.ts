import { type Explanation, readError } from "../../../../src/model/index.ts";
import type { TaskRow } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { listWrites, type StoreStep } from "../workloads/store-history.ts";
import type { DataLedger } from "./ledger.ts";
import { DAEMON_SET, type StatefulWorkload } from "./workloads.ts";

const MISSING_DATA_CODES = ["volume-data-missing", "data-missing-here"];

/** Decides whether the manual lets a workload wait for good, instead of running. */
export class WaitPolicy {
  readonly #ledger: DataLedger;
  /** Where the DaemonSet's claim was moved while nothing used it, as `VOLUME NODE`. */
  readonly #destinations = new Set<string>();

  constructor(ledger: DataLedger) {
    this.#ledger = ledger;
  }

  observe({ before, after }: StoreStep): void {
    for (const { row } of listWrites(before.volumes, after.volumes)) {
      if (row.transfer?.kind !== "move" || row.transfer.phase === "done") continue;
      const isUsed = listRows(before.services).some(({ spec }) => spec.Name.includes(DAEMON_SET));
      if (!isUsed && row.spec.Name.includes(DAEMON_SET))
        this.#destinations.add(`${row.id} ${row.transfer.target?.nodeId}`);
    }
  }

  /** Returns whether some of a workload's tasks may wait, and all others run. */
  excuses({ name }: StatefulWorkload, tasks: readonly TaskRow[], view: WorkloadStateView): boolean {
    const waiting = tasks.filter(({ status }) => status.state !== "running");
    const mayWait = (task: TaskRow): boolean =>
      this.#lacksData(name, task) || (name === DAEMON_SET && this.#isClaimOutOfReach(task, view));
    return waiting.length > 0 && waiting.every(mayWait);
  }

  /** A task waits for a volume that a user has deleted (volumes.md#pruning). */
  #lacksData(workload: string, { status }: TaskRow): boolean {
    const codes = listCodes(readError(status));
    return (
      this.#ledger.wasDeleted(workload) && MISSING_DATA_CODES.some((code) => codes.includes(code))
    );
  }

  /** An unused claim can move to any node (volumes.md#move-export-and-import). */
  #isClaimOutOfReach({ nodeId, status }: TaskRow, view: WorkloadStateView): boolean {
    const isElsewhere = listRows(view.volumes).some(
      ({ id, binding }) =>
        binding?.nodeId !== nodeId && this.#destinations.has(`${id} ${binding?.nodeId}`),
    );
    return isElsewhere && listCodes(readError(status)).includes("own-volumes-on-node");
  }
}

/** Lists an explanation and the sentences in it. */
export function listSentences(explanation: Explanation | undefined): readonly Explanation[] {
  if (explanation === undefined) return [];
  const { Parts = [], Params = {} } = explanation;
  const nested = [...Parts, ...Object.values(Params)].filter((part) => typeof part === "object");
  return [explanation, ...nested.flatMap(listSentences)];
}

function listCodes(explanation: Explanation | undefined): readonly string[] {
  return listSentences(explanation).map(({ Code }) => Code);
}
