import { TASK_STREAM_REQUEST_EVENT } from "../../model/index.ts";
import { type StreamRequest, TaskStream } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { StreamRelay } from "./relay.ts";
import { resolveStreamTarget } from "./target.ts";

/** Opens a stream whose client is the leader itself, so that no token is checked. */
export async function openLocalStream(
  context: OrchestratorContext,
  relay: StreamRelay,
  request: StreamRequest,
): Promise<TaskStream> {
  const { nodeId } = resolveStreamTarget(context.view(), request, () => undefined);
  const key = await relay.open(nodeId, request, {
    wakeNode: () => context.fireEvent(TASK_STREAM_REQUEST_EVENT, Buffer.from(nodeId)),
    checkAccess: () => undefined,
  });
  const stream = new TaskStream({
    send: (frames) => relay.send(key, frames),
    receive: () => relay.receive(key),
    keepAlive: () => relay.keepAlive(key),
    close: async () => relay.close(key),
  });
  await stream.waitUntilReady();
  return stream;
}
