import type { StateMachine } from "../../../src/cluster/raft/index.ts";
import type { LogIndex } from "../../../src/lib/util/ids.ts";
import type { RaftInvariants } from "../checkers/raft-rules.ts";
import type { SimProcess } from "../engine/process.ts";
import { hashBytes, hashText } from "../engine/random.ts";

/** Wraps a state machine to report each command and result to the invariant checker. */
export function observeMachine(
  machine: StateMachine,
  process: SimProcess,
  rules: RaftInvariants,
): StateMachine {
  return {
    apply: (index: LogIndex, data) => {
      const result = machine.apply(index, data);
      const digest = hashBytes(data);
      rules.appliedCommand(process, {
        index,
        chain: digest ^ hashText(serializeResult(result)),
        digest,
      });
      return result;
    },
    applied: (upTo) => {
      machine.applied(upTo);
      rules.appliedUpTo(process);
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
