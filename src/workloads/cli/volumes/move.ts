import type { DockerCommand } from "../../../cli/docker/command.ts";
import {
  hasTransferEnded,
  type StartedTransfers,
  type TransferStatus,
} from "../../../model/workload/index.ts";
import { formatBinaryBytes } from "../docker/pretty/values.ts";
import { ProgressBar } from "./progress-bar.ts";
import {
  openVolumeRequest,
  pollTransfer,
  printWarnings,
  readJson,
  type TransferCall,
} from "./transfer-api.ts";

export const volumeMoveCommand: DockerCommand = {
  usage: "volume move [OPTIONS] VOLUME [NODE]",
  writes: true,
  help: `Move a volume to another node

The new node first gets the tasks' images and files. Then the tasks stop, the data is copied and
verified, and the command returns when they run on the new node. If anything fails, they start again
where they were. Volumes that the same replica mounts move too. Without NODE, the cluster chooses one
that can run the tasks.

The old node keeps its copy until "kvorum volume rm VOLUME@OLDNODE", or until the volume moves back.
The move continues if this command ends; "kvorum volume cancel" stops it.`,
  flags: [{ name: "detach", short: "d", kind: "bool", help: "Do not wait for the move to end" }],
  async execute(call) {
    const [volume = "", node] = call.args;
    const started = await readJson<StartedTransfers>(
      openVolumeRequest(call, ["POST", "move", volume], { query: { node } }),
    );
    if (!call.flags.bool("detach")) return (await followMoves(call, started)) ? 0 : 1;
    for (const { name, target } of started.transfers)
      call.terminal.print(`Moving ${name} to ${target}`);
    return 0;
  },
};

export const volumeCancelCommand: DockerCommand = {
  usage: "volume cancel VOLUME",
  writes: true,
  help: "Cancel a move, export, import or backup, and leave the volume as it was",
  flags: [],
  async execute(call) {
    const [volume = ""] = call.args;
    (await openVolumeRequest(call, ["DELETE", "transfer", volume])).resume();
    call.terminal.print(volume);
    return 0;
  },
};

/** Moves a node's volumes away, after which the cluster drains it. Returns whether it did. */
export async function drainWithVolumes(call: TransferCall, node: string): Promise<boolean> {
  const started = await readJson<StartedTransfers>(
    openVolumeRequest(call, ["POST", "drain", node]),
  );
  const hasMoved = await followMoves(call, started);
  if (!hasMoved)
    call.terminal.error(
      "The node's availability is unchanged, because not all volumes have moved.",
    );
  return hasMoved;
}

/** Prints the outcome of each move, and returns whether all of them succeeded. */
async function followMoves(call: TransferCall, started: StartedTransfers): Promise<boolean> {
  const { terminal } = call;
  printWarnings(call, started.warnings);
  using bar = new ProgressBar();
  let failures = 0;
  for (const [at, first] of started.transfers.entries()) {
    const { id, name, node, target, volumeId } = first;
    const count = started.transfers.length > 1 ? ` (${at + 1} of ${started.transfers.length})` : "";
    let status: TransferStatus = first;
    while (status.id === id && !hasTransferEnded(status)) {
      bar.show(`${name}${count}: ${status.phase}`, status.bytes, status.totalBytes);
      status = await pollTransfer(call, volumeId);
    }
    bar.clear();
    const hasMoved = status.id === id ? status.phase === "done" : status.node === target;
    if (hasMoved) {
      const size = status.bytes === undefined ? "" : ` (${formatBinaryBytes(status.bytes)})`;
      printWarnings(call, status.warnings);
      terminal.print(
        `Moved ${name}${size} from ${node} to ${target}. ${name}@${node} is the old copy.`,
      );
    } else {
      failures += 1;
      terminal.error(
        `Error: ${name} stays on ${status.node}: ${status.error ?? "the move failed"}`,
      );
    }
  }
  return failures === 0;
}
