import type { Platform } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { TASK_STREAM_REQUEST_EVENT } from "../../../model/index.ts";
import {
  generateSwarmId,
  getFrameSize,
  MAX_STREAM_SEND_BYTES,
  type PendingTaskStream,
  type ReceivedFrames,
  type StreamFrame,
  type StreamRequest,
  type StreamSendResult,
  TaskStream,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { Condition } from "../condition.ts";
import {
  MAX_STREAM_BUFFER_BYTES,
  MAX_STREAM_NOTIFY_ATTEMPTS,
  MAX_STREAMS,
  STREAM_IDLE_TIMEOUT_MS,
  STREAM_LONG_POLL_TIMEOUT_MS,
  STREAM_NOTIFY_RETRY_INTERVAL_MS,
} from "./limits.ts";
import { resolveStreamTarget } from "./target.ts";

interface End {
  readonly key: string;
  /** Buffered frames that this end of the stream has not read yet. */
  inbox: StreamFrame[];
  inboxBytes: number;
  isUsed: boolean;
  isClosed: boolean;
  idleTimer?: Disposable;
}

/** A stream from the perspective of one end, which is either the client or the node. */
interface Side {
  readonly own: End;
  readonly peer: End;
  readonly isClient: boolean;
  readonly changed: Condition;
  readonly checkAccess: () => void;
}

interface StreamHooks {
  /** Notifies a node that is not polling for streams. */
  readonly wakeNode: () => void;
  /** Throws once the client's token no longer allows the stream. */
  readonly checkAccess: () => void;
}

/** The streams that a node has yet to accept. */
interface NodeQueue {
  readonly offers: Set<PendingTaskStream>;
  readonly changed: Condition;
}

/** Relays frames between clients and the nodes of their tasks. Nothing is persisted. */
export class StreamRelay {
  readonly #platform: Pick<Platform, "clock" | "random">;
  readonly #sides = new Map<string, Side>();
  readonly #queues = new Map<string, NodeQueue>();

  constructor(platform: Pick<Platform, "clock" | "random">) {
    this.#platform = platform;
  }

  /**
   * Opens a stream to a node for an authorized request. Once the node accepts the stream, returns
   * the key that identifies the client's end.
   */
  async open(
    nodeId: string,
    request: StreamRequest,
    { wakeNode, checkAccess }: StreamHooks,
  ): Promise<string> {
    if (this.#sides.size >= 2 * MAX_STREAMS)
      throw new KvorumError(
        "too-many-requests",
        `Too many streams to tasks are open: the maximum is ${MAX_STREAMS}`,
      );
    const { own: client, peer: node, changed } = this.#createStream(checkAccess);
    const offer = { key: node.key, request };
    const isSettled = (): boolean => node.isUsed || node.isClosed;
    try {
      for (let attempt = 0; attempt < MAX_STREAM_NOTIFY_ATTEMPTS && !isSettled(); attempt++) {
        const queue = this.#getQueue(nodeId);
        queue.offers.add(offer);
        if (queue.changed.hasWaiters) queue.changed.notify();
        else wakeNode();
        await changed.wait(isSettled, STREAM_NOTIFY_RETRY_INTERVAL_MS);
      }
    } finally {
      this.#queues.get(nodeId)?.offers.delete(offer);
      this.#pruneQueue(nodeId);
      if (!node.isUsed) for (const { key } of [client, node]) this.close(key);
    }
    if (node.isUsed) return client.key;
    throw new KvorumError(
      "timeout",
      "The task's node did not accept the stream: it may be unreachable",
    );
  }

  async accept(nodeId: string): Promise<readonly PendingTaskStream[]> {
    const queue = this.#getQueue(nodeId);
    const isReady = (): boolean => queue.offers.size > 0 || this.#queues.get(nodeId) !== queue;
    await queue.changed.wait(isReady, STREAM_LONG_POLL_TIMEOUT_MS);
    const offers = [...queue.offers];
    queue.offers.clear();
    this.#pruneQueue(nodeId);
    return offers;
  }

  async send(key: string, frames: readonly StreamFrame[]): Promise<StreamSendResult> {
    const size = frames.reduce((sum, frame) => sum + getFrameSize(frame), 0);
    if (size > MAX_STREAM_SEND_BYTES)
      throw new KvorumError("too-large", `The frames exceed ${MAX_STREAM_SEND_BYTES} bytes`);
    const side = this.#use(key);
    const { peer, changed } = side;
    const hasSpace = (): boolean => peer.inboxBytes < MAX_STREAM_BUFFER_BYTES;
    await changed.wait(() => hasSpace() || !isOpen(side), STREAM_LONG_POLL_TIMEOUT_MS);
    this.#revokeIfDenied(side);
    if (!isOpen(side)) return "closed";
    if (!hasSpace()) return "full";
    peer.inbox.push(...frames);
    peer.inboxBytes += size;
    changed.notify();
    return "sent";
  }

  async receive(key: string): Promise<ReceivedFrames> {
    const side = this.#use(key);
    const { own, changed } = side;
    await changed.wait(() => own.inbox.length > 0 || !isOpen(side), STREAM_LONG_POLL_TIMEOUT_MS);
    const frames = own.inbox;
    own.inbox = [];
    own.inboxBytes = 0;
    changed.notify();
    return { frames, isClosed: !isOpen(side) };
  }

  /**
   * Keeps this end of the stream open. Returns true while the stream is open or this end has unread
   * frames, so that a slow reader does not time out after the other end has closed.
   */
  async keepAlive(key: string): Promise<boolean> {
    const side = this.#use(key);
    this.#revokeIfDenied(side);
    const isAlive = (): boolean => isOpen(side) || side.own.inbox.length > 0;
    await side.changed.wait(() => !isAlive(), STREAM_LONG_POLL_TIMEOUT_MS);
    return isAlive();
  }

  close(key: string): void {
    const side = this.#sides.get(key);
    if (side === undefined) return;
    const { own, peer, changed } = side;
    own.isClosed = true;
    // When the client closes the stream, also discard the input that the node has not read yet.
    // Otherwise that input could keep the command running.
    for (const end of side.isClient ? [own, peer] : [own]) end.inbox = [];
    own.idleTimer?.[Symbol.dispose]();
    if (peer.isClosed) for (const end of [own, peer]) this.#sides.delete(end.key);
    changed.notify();
  }

  /** Ends all streams when this server loses leadership. */
  closeAll(): void {
    for (const key of [...this.#sides.keys()]) this.close(key);
    const queues = [...this.#queues.values()];
    this.#queues.clear();
    for (const { changed } of queues) changed.notify();
  }

  /** Returns the client's side of a new stream. */
  #createStream(checkAccess: () => void): Side {
    const createEnd = (): End => {
      const key = generateSwarmId(this.#platform.random);
      const end = { key, inbox: [], inboxBytes: 0, isUsed: false, isClosed: false };
      this.#resetIdleTimer(end);
      return end;
    };
    const changed = new Condition(this.#platform.clock);
    const side = { own: createEnd(), peer: createEnd(), isClient: true, changed, checkAccess };
    this.#sides.set(side.own.key, side);
    this.#sides.set(side.peer.key, { ...side, own: side.peer, peer: side.own, isClient: false });
    return side;
  }

  /**
   * Ends an open stream whose token no longer allows it. The node aborts the action, and the
   * client receives the reason in place of the unread output.
   */
  #revokeIfDenied(side: Side): void {
    if (!isOpen(side)) return;
    try {
      side.checkAccess();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const [client, node] = side.isClient ? [side.own, side.peer] : [side.peer, side.own];
      const message = `The ACL token no longer allows this stream: ${error.message}`;
      client.inbox = [{ kind: "error", message }];
      this.close(node.key);
    }
  }

  #use(key: string): Side {
    const side = this.#sides.get(key);
    if (side === undefined || side.own.isClosed)
      throw new KvorumError(
        "permission-denied",
        "Unknown stream key: the stream has ended, or the leader has changed",
      );
    side.own.isUsed = true;
    this.#resetIdleTimer(side.own);
    side.changed.notify();
    return side;
  }

  #resetIdleTimer(end: Pick<End, "key" | "idleTimer">): void {
    end.idleTimer?.[Symbol.dispose]();
    end.idleTimer = this.#platform.clock.after(STREAM_IDLE_TIMEOUT_MS, () => this.close(end.key));
  }

  #getQueue(nodeId: string): NodeQueue {
    const queue = this.#queues.get(nodeId) ?? {
      offers: new Set(),
      changed: new Condition(this.#platform.clock),
    };
    this.#queues.set(nodeId, queue);
    return queue;
  }

  #pruneQueue(nodeId: string): void {
    const queue = this.#queues.get(nodeId);
    if (queue?.offers.size === 0 && !queue.changed.hasWaiters) this.#queues.delete(nodeId);
  }
}

function isOpen({ own, peer }: Side): boolean {
  return !own.isClosed && !peer.isClosed;
}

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
