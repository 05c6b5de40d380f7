import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { SystemRandom } from "../../../../src/lib/platform/random.ts";
import type { RpcBackend } from "../../../../src/model/index.ts";
import type {
  LogLine,
  NodeRow,
  TaskLogEvent,
  TaskLogOptions,
  TaskRow,
} from "../../../../src/model/workload/index.ts";
import type { TaskRunner } from "../../../../src/workloads/agent/tasks/index.ts";
import { streamClusterTaskLogs } from "../../../../src/workloads/daemon/cluster-logs.ts";
import { LogSender } from "../../../../src/workloads/daemon/node/log-sender.ts";
import { TaskLogBroker } from "../../../../src/workloads/orchestrator/log-broker.ts";
import { TickingClock } from "../../../support/ticking-clock.ts";
import { until } from "../../../support/until.ts";

const CLOCK_SPEED = 50;
const clock = new TickingClock();
const ALL: TaskLogOptions = {
  stdout: true,
  stderr: true,
  tail: -1,
  sinceMs: 0,
  untilMs: 0,
  follow: false,
};
const line = (text: string): LogLine => ({ stream: "stdout", at: 1, text: Buffer.from(text) });

/** A fake cluster that implements the RPC methods used for logs. */
class Cluster {
  readonly tasks: TaskRow[] = [];
  readonly nodes: NodeRow[] = [];
  readonly #logs = new TaskLogBroker(clock);
  readonly #senders: LogSender[] = [];
  readonly end = new AbortController();

  readonly backend = {
    call: async (method: string, request: never) => this.#handle(method, request),
  } as unknown as RpcBackend;

  /** Adds a node. If `output` is `undefined`, the node does not respond. */
  node(
    id: string,
    output: Readonly<Record<string, () => AsyncIterable<readonly LogLine[]>>> | undefined,
    state = "ready",
  ): void {
    this.nodes.push({ id, agentName: `agent-${id}`, status: { state } } as unknown as NodeRow);
    if (output === undefined) return;
    this.add(id, {
      logs: () => Object.entries(output).map(([taskId, lines]) => ({ taskId, lines: lines() })),
    });
  }

  add(id: string, runner: Pick<TaskRunner, "logs">): void {
    const logger = { debug: () => undefined } as never;
    this.#senders.push(
      new LogSender({
        nodeId: id,
        backend: this.backend,
        runner,
        logger,
        clock,
        signal: this.end.signal,
      }),
    );
  }

  task(id: string, nodeId: string): void {
    this.tasks.push({
      id,
      nodeId,
      serviceId: "web",
      status: { state: "running" },
    } as unknown as TaskRow);
  }

  gather(
    options: Partial<TaskLogOptions> = {},
    signal = this.end.signal,
  ): AsyncIterable<TaskLogEvent> {
    return streamClusterTaskLogs(
      { serviceId: "web" },
      { logOptions: { ...ALL, ...options }, signal },
      { backend: this.backend, clock, random: new SystemRandom() },
    );
  }

  async #handle(
    method: string,
    request: {
      session: string;
      begin: boolean;
      waitMs: number;
      pieces: [];
      name: string;
      payload: Buffer;
    },
  ): Promise<unknown> {
    switch (method) {
      case "Swarm.Tasks":
        return { value: this.tasks };
      case "Swarm.Nodes":
        return { value: this.nodes };
      case "Event.Fire":
        for (const sender of this.#senders) sender.receive(request);
        return undefined;
      case "Swarm.TellLogs":
        return { isWanted: await this.#logs.push(request.session, request.pieces) };
      case "Swarm.TakeLogs":
        return this.#logs.take(request);
      default:
        throw new Error(method);
    }
  }
}

async function* emitLines(...texts: readonly string[]): AsyncGenerator<readonly LogLine[]> {
  for (const text of texts) yield [line(text)];
}

/** Simulates a task that produces no output. */
async function* silence(
  signal: AbortSignal,
  ended: () => void,
): AsyncGenerator<readonly LogLine[]> {
  await new Promise<void>((resolve) =>
    signal.addEventListener("abort", () => resolve(), { once: true }),
  );
  ended();
}

async function collectTexts(logs: AsyncIterable<TaskLogEvent>): Promise<readonly string[]> {
  const texts: string[] = [];
  for await (const part of logs) {
    if (part.kind === "missing") texts.push(`missing ${part.nodes.map(({ name }) => name).join()}`);
    else if (part.kind === "fault") texts.push(`${part.taskId} fault ${part.fault}`);
    else
      texts.push(...part.lines.map(({ text }) => `${part.taskId} ${Buffer.from(text).toString()}`));
  }
  return texts;
}

describe("service logs", { timeout: 60_000 }, () => {
  let ticking: Disposable | undefined;
  before(() => {
    ticking = clock.start(CLOCK_SPEED);
  });
  after(() => ticking?.[Symbol.dispose]());

  it("collects logs from all nodes, reports unresponsive nodes, and then ends the stream", async () => {
    const cluster = new Cluster();
    cluster.node("a", {
      one: () => emitLines("1", "2"),
      two: () => emitLines("x".repeat(200_000)),
    });
    cluster.node("b", {
      three: async function* () {
        yield [line("3")];
        throw new Error("unreadable");
      },
    });
    cluster.node("silent", undefined);
    cluster.node("dead", undefined, "down");
    for (const [task, node] of [
      ["one", "a"],
      ["two", "a"],
      ["three", "b"],
      ["four", "silent"],
      ["five", "dead"],
      ["six", "dead"],
    ] as const)
      cluster.task(task, node);
    const texts = await collectTexts(cluster.gather());
    assert.deepEqual(
      texts.filter((text) => text.startsWith("one")),
      ["one 1", "one 2"],
    );
    assert(texts.includes(`two ${"x".repeat(200_000)}`));
    assert.deepEqual(texts.filter((text) => /three|missing/.test(text)).sort(), [
      "missing agent-dead",
      "missing agent-silent",
      "three 3",
      "three fault unreadable",
    ]);
  });

  it("ignores the tasks of a node that is no longer in the cluster", async () => {
    const cluster = new Cluster();
    cluster.node("present", { one: () => emitLines("1") });
    cluster.task("one", "present");
    cluster.task("two", "removed");
    assert.deepEqual(await collectTexts(cluster.gather()), ["one 1"]);
  });

  it("reports an unavailable node immediately to a client that is following the logs", async () => {
    const cluster = new Cluster();
    cluster.node("dead", undefined, "down");
    cluster.task("one", "dead");
    for await (const part of cluster.gather({ follow: true })) {
      if (part.kind === "missing") continue;
      assert.deepEqual(part, {
        kind: "fault",
        taskId: "one",
        fault: "node agent-dead is not available",
      });
      break;
    }
  });

  for (const hasRestarted of [true, false])
    it(`resumes a followed log when its node returns from a ${hasRestarted ? "crash" : "partition"}`, async () => {
      const cluster = new Cluster();
      cluster.node("a", undefined);
      cluster.task("one", "a");
      const setState = (state: string) =>
        Object.assign(cluster.nodes[0] ?? {}, { status: { state } });
      async function* read({ sinceMs, tail }: TaskLogOptions, signal: AbortSignal) {
        yield [line(`since ${sinceMs}, tail ${tail}`)];
        yield* silence(signal, () => undefined);
      }
      const runner: Pick<TaskRunner, "logs"> = {
        logs: (_of, options, signal) => [{ taskId: "one", lines: read(options, signal) }],
      };
      cluster.add("a", runner);
      const expected = [
        "since 0, tail 5",
        "agent-a",
        ...(hasRestarted ? ["since 2, tail -1"] : []),
      ];
      const texts: string[] = [];
      for await (const part of cluster.gather({ follow: true, tail: 5 })) {
        if (part.kind === "lines") {
          texts.push(...part.lines.map(({ text }) => Buffer.from(text).toString()));
          setState("down");
        } else if (part.kind === "fault") {
          if (hasRestarted) cluster.add("a", runner);
          setState("ready");
        } else if (part.recovered) texts.push(part.recovered.name);
        if (texts.length === expected.length) cluster.end.abort();
      }
      assert.deepEqual(texts, expected);
    });

  it("returns nothing for a service without tasks", async () => {
    assert.deepEqual(await collectTexts(new Cluster().gather()), []);
  });

  it("follows existing and new tasks until the reader stops", async () => {
    const cluster = new Cluster();
    const output: Record<string, () => AsyncIterable<readonly LogLine[]>> = {};
    let stopped = 0;
    const forever = (text: string) =>
      async function* (): AsyncGenerator<readonly LogLine[]> {
        try {
          for (;;) {
            yield [line(text)];
            await new Promise((resolve) => setTimeout(resolve, 10));
          }
        } finally {
          stopped++;
        }
      };
    output["one"] = forever("1");
    cluster.node("a", output);
    cluster.task("one", "a");
    const reader = new AbortController();
    const seen = new Set<string>();
    for await (const part of cluster.gather({ follow: true }, reader.signal)) {
      assert.equal(part.kind, "lines");
      seen.add(part.taskId);
      if (seen.has("one") && cluster.tasks.length === 1) {
        output["two"] = forever("2");
        cluster.task("two", "a");
      }
      if (seen.has("two")) reader.abort();
    }
    await until("the node has stopped sending", () => stopped === 2);
  });

  it("follows a new task from its first line, without repeating an ended task", async () => {
    const cluster = new Cluster();
    cluster.node("a", undefined);
    cluster.task("one", "a");
    cluster.add("a", {
      logs: (source, { tail }) =>
        cluster.tasks
          .filter(({ id }) => !("taskId" in source) || source.taskId === id)
          .map(({ id }) => ({ taskId: id, lines: emitLines(`${id} with tail ${tail}`) })),
    });
    const texts: string[] = [];
    for await (const part of cluster.gather({ follow: true, tail: 1 })) {
      assert.equal(part.kind, "lines");
      texts.push(...part.lines.map(({ text }) => Buffer.from(text).toString()));
      if (part.taskId === "two") cluster.end.abort();
      else if (cluster.tasks.length === 1) cluster.task("two", "a");
    }
    assert.deepEqual(texts, ["one with tail 1", "two with tail -1"]);
  });

  it("stops streaming the logs of an idle task after the reader disconnects", async () => {
    const cluster = new Cluster();
    let [begun, stopped] = [false, false];
    cluster.node("a", {});
    cluster.task("one", "a");
    const runner: Pick<TaskRunner, "logs"> = {
      logs: (_of, _options, signal) => {
        begun = true;
        return [{ taskId: "one", lines: silence(signal, () => (stopped = true)) }];
      },
    };
    cluster.add("a", runner);
    const reader = new AbortController();
    const reading = collectTexts(cluster.gather({ follow: true }, reader.signal));
    await until("the node has received the request", () => begun);
    reader.abort();
    assert.deepEqual(await reading, []);
    await until("the node has stopped sending", () => stopped);
  });
});

describe("TaskLogBroker", () => {
  it("makes a sender wait when the reader is behind, even if the lines are empty", async () => {
    const exchange = new TaskLogBroker(realClock);
    await exchange.take({ session: "s", begin: true, waitMs: 0 });
    const lines = Array.from({ length: 20_000 }, () => line(""));
    const sending = exchange.push("s", [{ taskId: "t", lines, isLast: false, fault: "" }]);
    const outcome = await Promise.race([
      sending,
      new Promise((resolve) => setImmediate(resolve, "waiting")),
    ]);
    exchange.close();
    assert.equal(outcome, "waiting");
  });
});
