import type { JournalPayload } from "../../model/index.ts";

/**
 * Returns the deduplication key of an event, or `undefined` if events of its kind, such as
 * deployments, are never merged. The key excludes details that vary between repeats, such as a
 * task's ID, its node and the message.
 */
export function getEventDedupKey(what: JournalPayload): string | undefined {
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
