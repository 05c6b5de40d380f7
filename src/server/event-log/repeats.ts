import type { JournalPayload } from "../../model/index.ts";

/**
 * Returns a key that an event shares with its repeats, or `undefined` for kinds whose occurrences
 * each matter, such as deployments. The key omits details that differ between repeats: the task
 * that replaced the failed one, its node, and free text.
 */
export function getRepeatKey(what: JournalPayload): string | undefined {
  return listIdentifyingFields(what)?.join("\0");
}

function listIdentifyingFields(what: JournalPayload): readonly unknown[] | undefined {
  switch (what.kind) {
    case "task":
      return [what.kind, what.service, what.specIndex, what.change, what.container, what.exitCode];
    case "check":
      return [what.kind, what.node, what.check, what.service, what.before, what.status];
    case "suspicion":
      return [what.kind, what.node];
    default:
      return undefined;
  }
}
