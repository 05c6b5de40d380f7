import type { StateMachine } from "../../../src/cluster/raft/index.ts";
import type { LogIndex } from "../../../src/lib/util/ids.ts";
import type { RaftInvariants } from "../checkers/raft-rules.ts";
import type { SimProcess } from "../engine/process.ts";
import { hashBytes, hashText } from "../engine/random.ts";
import { defineCases } from "./cases.ts";

const countCommand = defineCases("state-machine safety", []);

interface MachineObserver {
  beforeCommand(index: LogIndex, data: Uint8Array): void;
  afterBatch(): void;
}

/** Wraps a state machine to report each command and result to the invariant checker. */
export function observeMachine(
  machine: Required<StateMachine>,
  process: SimProcess,
  getRules: () => RaftInvariants,
  observer: MachineObserver,
): StateMachine {
  const observe =
    (method: "apply" | "applyPart") =>
    (index: LogIndex, data: Uint8Array): unknown => {
      observer.beforeCommand(index, data);
      const result = machine[method](index, data);
      if (machine.isApplying) return result;
      const digest = hashBytes(data);
      const chain = digest ^ hashText(serializeResult(result));
      getRules().appliedCommand(process, { index, chain, digest });
      countCommand();
      return result;
    };
  return {
    get sizeBytes() {
      return machine.sizeBytes;
    },
    get isApplying() {
      return machine.isApplying;
    },
    apply: observe("apply"),
    applyPart: observe("applyPart"),
    applied: (upTo) => {
      machine.applied(upTo);
      getRules().appliedUpTo(process);
      observer.afterBatch();
    },
    snapshot: () => machine.snapshot(),
    restore: (read, meta) => machine.restore(read, meta),
  };
}

function serializeResult(result: unknown): string {
  return (
    JSON.stringify(result, (_, value: unknown) =>
      typeof value === "bigint" ? `${value}n` : value,
    ) ?? ""
  );
}
