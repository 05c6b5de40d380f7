// The program that copies a volume in a move. It speaks the real worker's protocol to its agent.
import type { WorkerEvent, WorkerRequest } from "../../../src/agent/transfer/worker-jobs.ts";
import { encodeDockerFrame } from "../../../src/lib/docker-client/index.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { SimContainer } from "./container.ts";
import type { SimEngine } from "./engine.ts";
import { type ResponseSink, STDOUT } from "./route.ts";

interface Worker {
  readonly container: SimContainer;
  readonly contents: string[];
  print(event: WorkerEvent): void;
}

const LINK_FAILURE_CHANCE = 0.1;
/** The senders of each world that wait for a receiver, by the key of their link. */
const sendersByWorld = new WeakMap<Scheduler, Map<string, Worker>>();

/** Performs the job that arrives on an attached connection, and exits when that closes. */
export function runVolumeWorker(
  engine: SimEngine,
  container: SimContainer,
  sink: ResponseSink,
): void {
  const senders = sendersByWorld.get(engine.scheduler) ?? new Map<string, Worker>();
  sendersByWorld.set(engine.scheduler, senders);
  const worker: Worker = {
    container,
    contents: container.mounts[0]?.volume?.contents ?? [],
    print: (event) =>
      sink.write(encodeDockerFrame(STDOUT, Buffer.from(`${JSON.stringify(event)}\n`))),
  };
  sink.onClose(() => container.exit(1));
  sink.onInput((line) => {
    void container.waitForExit().then(() => sink.end());
    if (container.state !== "running") return;
    const { job, listen }: WorkerRequest = JSON.parse(line.toString());
    if (job.kind === "send") {
      senders.set(listen.key, worker);
      worker.print({ endpoint: { ...listen, port: engine.allocatePort() } });
    } else if (job.kind === "copy") {
      copy(engine, senders.get(job.from.key), worker);
      senders.delete(job.from.key);
    } else engine.scheduler.fail("simulated engine", `the job ${job.kind} is not simulated`);
  });
}

/** Copies in two steps, so that an interruption leaves a partial copy. */
function copy({ random }: SimEngine, sender: Worker | undefined, receiver: Worker): void {
  if (sender?.container.state !== "running") return receiver.print({ error: "connection refused" });
  const records = [...sender.contents];
  receiver.contents.push(...records.slice(0, -1));
  void receiver.container.waitForExit().then(() => sender.container.exit(1));
  receiver.container.after(random.between(50, 2000), () => {
    const isUnchanged = sender.contents.length === records.length;
    const isLinked = sender.container.state === "running" && !random.chance(LINK_FAILURE_CHANCE);
    const isComplete = isUnchanged && isLinked;
    if (isComplete) receiver.contents.push(...records.slice(-1));
    for (const worker of [sender, receiver])
      worker.print(isComplete ? { warnings: [] } : { error: "the copy was interrupted" });
  });
}
