import { getTraits, readMessage } from "../../../model/index.ts";
import type { NamespaceContents } from "../../../model/workload/index.ts";
import type { Terminal } from "../../command.ts";

/** Prints how far nodes are in receiving images and files. `printed` holds the earlier lines. */
export function printDeliveryProgress(
  terminal: Terminal,
  { tasks }: NamespaceContents,
  printed: Set<string>,
): void {
  for (const { serviceName, slot, nodeId, status } of tasks) {
    if (status.state !== "preparing" || !getTraits(readMessage(status)).isProgress) continue;
    const line = `Task ${serviceName}.${slot || nodeId} is ${status.message}`;
    if (!printed.has(line)) terminal.print(line);
    printed.add(line);
  }
}
