import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { decodeWatches, WatchManager } from "../../../../src/agent/watch/index.ts";
import {
  createRealPlatform,
  JobSupervisor,
  type RealPlatform,
} from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { JsonObject, JsonValue } from "../../../../src/lib/util/json.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ImmediateJobSupervisor } from "../../../support/job-failures.ts";
import { listenOnFreePort } from "../../../support/listening.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";

/** A fake agent that serves one value and supports blocking queries. */
class FakeAgent {
  #index = 7;
  #value: JsonValue = { web: [] };
  readonly #waiting = new Set<() => void>();
  queryCount = 0;

  set(value: JsonValue): void {
    this.#index += 1;
    this.#value = value;
    for (const wake of this.#waiting) wake();
  }

  async read(
    index: string | undefined,
    signal: AbortSignal,
  ): Promise<{ value: JsonValue; index: string }> {
    this.queryCount += 1;
    if (index === String(this.#index)) {
      await new Promise<void>((resolve, reject) => {
        const wake = (): void =>
          signal.aborted ? reject(new KvorumError("unavailable", "aborted")) : resolve();
        this.#waiting.add(wake);
        signal.addEventListener("abort", wake);
      });
    }
    return { value: this.#value, index: String(this.#index) };
  }
}

describe("agent watches", () => {
  let directory = "";
  let scope: Scope;
  let platform: RealPlatform;
  let agent: FakeAgent;
  let jobs: ImmediateJobSupervisor;
  const log: string[] = [];

  beforeEach(() => {
    directory = createTempDirectory("watches");
    scope = new Scope();
    log.length = 0;
    platform = createRealPlatform(scope, {
      log: { level: "trace", write: (text) => void log.push(text) },
    });
    agent = new FakeAgent();
    jobs = new ImmediateJobSupervisor();
  });
  afterEach(async () => {
    await scope[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  async function startWatches(
    definitions: readonly JsonObject[],
    dataDir = "",
    supervisor: JobSupervisor = jobs,
  ): Promise<WatchManager> {
    const watches = scope.use(
      await WatchManager.open({
        directory: dataDir,
        platform: { ...platform, jobs: supervisor },
        logger: platform.log.logger.named("watch"),
        createClient: () => ({
          ask: (_question, { index, signal }) => agent.read(index, signal),
          isResultEmpty: async () => false,
          [Symbol.dispose]() {},
        }),
      }),
    );
    await watches.configure(decodeWatches(definitions));
    return watches;
  }

  const recordingWatch = (name: string, overrides: JsonObject = {}): JsonObject => ({
    type: "services",
    args: ["sh", "-c", `echo $CONSUL_INDEX $(cat) >> ${join(directory, name)}`],
    ...overrides,
  });
  const readOutput = (name: string): string =>
    existsSync(join(directory, name)) ? readFileSync(join(directory, name), "utf8") : "";

  it("report the first failure of an event's handler, until a later event succeeds", async () => {
    const supervisor = new JobSupervisor(platform.clock);
    agent.set([{ ID: "bad" }]);
    await startWatches([{ type: "event", args: ["grep", "-qv", "bad"] }], "", supervisor);
    const { name, fault } = await until("the job is reported", () => supervisor.listOverdue()[0]);
    assert.equal(name, "event watch handler");
    assert.deepEqual(fault, { kind: "failing", error: "exit status 1" });
    agent.set([{ ID: "bad" }, { ID: "good" }]);
    await until("the report ends", () => supervisor.listOverdue().length === 0);
  });

  it("pass the JSON result and index to a script initially and on each change", async () => {
    await startWatches([
      recordingWatch("a"),
      { type: "services", handler: `echo $CONSUL_INDEX $(cat) >> ${join(directory, "b")}` },
    ]);
    await until(
      "both handlers received the first value",
      async () => readOutput("a") !== "" && readOutput("b") !== "",
    );
    agent.set({ web: ["v2"] });
    await until(
      "both handlers received the second value",
      async () => readOutput("a").includes("v2") && readOutput("b").includes("v2"),
    );

    assert.equal(readOutput("a"), '7 {"web":[]}\n8 {"web":["v2"]}\n');
    assert.equal(readOutput("b"), readOutput("a"));
    assert.ok(log.some((line) => line.includes("'handler' field of a watch is deprecated")));
  });

  it("report a failing query as a job until the watch is removed", async () => {
    agent.read = () => Promise.reject(new KvorumError("permission-denied", "ACL not found"));
    const watches = await startWatches([recordingWatch("a")]);
    assert.equal(await jobs.waitForError("services watch"), "ACL not found");
    await watches.configure([]);
    assert.deepEqual(jobs.list(), []);
  });

  it("repeat a failed query at once if its cause may be gone", async () => {
    const { read } = agent;
    agent.read = () => Promise.reject(new KvorumError("permission-denied", "ACL not found"));
    const watches = await startWatches([recordingWatch("a")]);
    const hasPaused = (text: string) => () => log.some((line) => line.includes(`retry=${text}`));
    for (const pause of ["5s", "20s"]) {
      await until(`the watch pauses for ${pause}`, hasPaused(pause));
      watches.retryNow();
    }
    await until("the watch pauses for 45s", hasPaused("45s"));
    agent.read = read;
    watches.retryNow();
    await until("the handler has run", () => readOutput("a") !== "");
  });

  it("report a failing handler as a job until it succeeds", async () => {
    await startWatches([{ type: "services", args: ["grep", "v2"] }]);
    assert.equal(await jobs.waitForError("services watch handler"), "exit status 1");
    agent.set({ web: ["v2"] });
    await until("the job recovers", async () => jobs.listOverdue().length === 0);
  });

  for (const kind of ["script", "http"])
    it(`retry a failed ${kind} handler, and report it after the usual grace period [slow]`, async () => {
      const repaired = join(directory, "repaired");
      const server = createServer((_request, response) =>
        response.writeHead(existsSync(repaired) ? 204 : 503).end(),
      );
      scope.defer(() => void server.close());
      const path = `http://${await listenOnFreePort(server)}`;
      const handler =
        kind === "script" ? { args: ["test", "-e", repaired] } : { http_handler_config: { path } };
      let now = 0;
      const supervisor = new JobSupervisor({ now: () => now });
      const saved = join(directory, "watches");
      await startWatches(
        [{ type: "services", handler_type: kind, ...handler }],
        directory,
        supervisor,
      );
      await until("the handler fails", () => log.some((line) => line.includes("[ERROR]")));
      assert.equal(supervisor.listOverdue().length, 0);

      now = 30_000;
      const overdue = await until("a retry fails", () => supervisor.listOverdue()[0]);
      assert.equal(overdue.name, "services watch handler");
      assert.equal(existsSync(saved), false);

      await platform.files.replace(repaired, Buffer.alloc(0));
      await until("the change is delivered", () => existsSync(saved));
      assert.deepEqual(supervisor.listOverdue(), []);
    });

  it("omit the URL of an HTTP handler from the job's error", async (t) => {
    const path = "https://hooks.test/secret";
    t.mock.method(platform.web, "request", () => Promise.reject(new Error(`Post "${path}": EOF`)));
    await startWatches([{ type: "services", handler_type: "http", http_handler_config: { path } }]);
    assert.equal(await jobs.waitForError("services watch handler"), 'Post "URL": EOF');
  });

  it("omit the path of an HTTP handler from the log, even if the response quotes it", async (t) => {
    const path = "https://hooks.test/services/T0/abcdef123";
    const retained = Buffer.from("Cannot POST /services/T0/abcdef123");
    const body = { retained, totalBytes: retained.length };
    t.mock.method(platform.web, "request", async () => ({ status: 500, headers: {}, body }));
    await startWatches([{ type: "services", handler_type: "http", http_handler_config: { path } }]);
    await jobs.waitForError("services watch handler");
    assert.match(log.join("\n"), /HTTP watch handler failed.*hooks\.test.*Cannot POST <hidden>/);
    assert.doesNotMatch(log.join("\n"), /abcdef123/);
  });

  it("fire at each start, or with fire_on_start = false only if the value changed", async () => {
    const definitions = [recordingWatch("a", { fire_on_start: false }), recordingWatch("b")];
    const before = await startWatches(definitions, directory);
    await until(
      "both have fired and saved their state",
      async () =>
        readOutput("a") !== "" &&
        readOutput("b") !== "" &&
        readdirSync(join(directory, "watches")).length === 2,
    );
    await before[Symbol.asyncDispose]();

    const again = await startWatches(definitions, directory);
    await until(
      "the default watch has fired",
      async () => readOutput("b").split("\n").length === 3,
    );
    await until("the other watch is blocking", async () => agent.queryCount >= 6);
    await again[Symbol.asyncDispose]();
    agent.set({ web: ["v2"] });
    await startWatches(definitions, directory);
    await until("the change is delivered", async () => readOutput("a").includes("v2"));

    assert.equal(readOutput("a"), '7 {"web":[]}\n8 {"web":["v2"]}\n');
  });

  it("keep unchanged watches, start new ones and remove old ones on reload", async () => {
    const watches = await startWatches([recordingWatch("a"), recordingWatch("b")], directory);
    await until("both have fired", async () => readOutput("a") !== "" && readOutput("b") !== "");

    await watches.configure(decodeWatches([recordingWatch("a"), recordingWatch("c")]));
    await until(
      "the new watch has fired and saved its state",
      async () => readOutput("c") !== "" && readdirSync(join(directory, "watches")).length === 2,
    );
    agent.set({});
    await until(
      "both have the change",
      async () => readOutput("a").includes("{}") && readOutput("c").includes("{}"),
    );

    assert.equal(watches.count, 2);
    assert.equal(readOutput("a"), '7 {"web":[]}\n8 {}\n');
    assert.equal(readOutput("b"), '7 {"web":[]}\n');
  });

  it("run one handler at a time and coalesce changes during a run", async () => {
    const gate = join(directory, "gate");
    await startWatches([
      {
        type: "services",
        args: [
          "sh",
          "-c",
          `cat >> ${join(directory, "a")}; while [ ! -e ${gate} ]; do sleep 0.02; done`,
        ],
      },
    ]);
    await until("the first run waits", async () => readOutput("a") !== "");
    for (const tag of ["v2", "v3", "v4"]) agent.set({ web: [tag] });
    assert.equal(readOutput("a"), '{"web":[]}\n');
    await platform.files.replace(gate, Buffer.alloc(0));
    await until("the latest value is delivered", async () => readOutput("a").includes("v4"));

    assert.equal(readOutput("a"), '{"web":[]}\n{"web":["v4"]}\n');
  });

  it("kill a handler and its children on stop, and redeliver the change after a restart", async () => {
    const long = [
      {
        type: "services",
        args: [
          "sh",
          "-c",
          `cat >> ${join(directory, "a")}; sleep 300 & echo $! > ${join(directory, "pid")}; wait`,
        ],
      },
    ];
    const watches = await startWatches(long, directory);
    await until("it runs", async () => readOutput("pid").endsWith("\n"));
    const pid = Number(readOutput("pid"));
    await watches[Symbol.asyncDispose]();

    await until("its child has ended", async () => !isAlive(pid));
    assert.equal(existsSync(join(directory, "watches")), false);
    const again = await startWatches(long, directory);
    await until(
      "the change is redelivered",
      async () => readOutput("a") === '{"web":[]}\n{"web":[]}\n',
    );
    await again[Symbol.asyncDispose]();
  });

  it("kill a handler after handler_timeout and log failures", async () => {
    await startWatches([
      { type: "services", args: ["sleep", "300"], handler_timeout: "50ms" },
      { type: "services", args: ["sh", "-c", "echo why; exit 3"] },
      { type: "services", args: ["/nosuch/program"] },
      {
        type: "services",
        handler_type: "http",
        http_handler_config: { path: "http://127.0.0.1:1/" },
      },
    ]);
    const messages = [
      "timed out",
      "exit status 3",
      "fork/exec /nosuch/program: no such file or directory",
      "connect: connection refused",
    ];

    await until("all failures are logged", async () =>
      messages.every((word) => log.some((line) => line.includes("[ERROR]") && line.includes(word))),
    );
  });

  it("call an HTTP handler with the JSON result, index and configured headers", async () => {
    const calls: {
      readonly line: string;
      readonly headers: IncomingHttpHeaders;
      readonly body: string;
    }[] = [];
    const server = createServer(async (request, response) => {
      const chunks: Buffer[] = [];
      for await (const chunk of request as AsyncIterable<Buffer>) chunks.push(chunk);
      calls.push({
        line: `${request.method} ${request.url}`,
        headers: request.headers,
        body: Buffer.concat(chunks).toString(),
      });
      response.writeHead(calls.length === 1 ? 200 : 500).end("no");
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    scope.defer(() => void server.close());
    const path = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook`;

    await startWatches([
      {
        type: "services",
        handler_type: "http",
        http_handler_config: { path, method: "PUT", header: { "X-Own": ["a"] } },
      },
    ]);
    await until("it was called", async () => calls.length === 1);
    agent.set({});
    await until("the failure is logged", async () =>
      log.some((line) => line.includes("HTTP watch handler failed with output")),
    );

    const [first, second] = calls;
    assert.equal(first?.line, "PUT /hook");
    assert.equal(first?.body, '{"web":[]}\n');
    assert.equal(second?.body, "{}\n");
    assert.equal(first?.headers["x-consul-index"], "7");
    assert.equal(first?.headers["x-own"], "a");
    assert.equal(first?.headers["content-type"], "application/json");
  });

  it("fire again and log a warning when the saved state is unreadable", async () => {
    const definitions = [recordingWatch("a", { fire_on_start: false })];
    const watches = await startWatches(definitions, directory);
    await until(
      "it has fired and saved its state",
      async () =>
        readOutput("a") !== "" &&
        existsSync(join(directory, "watches")) &&
        readdirSync(join(directory, "watches")).length === 1,
    );
    await watches[Symbol.asyncDispose]();
    const [name = ""] = readdirSync(join(directory, "watches"));
    await platform.files.replace(join(directory, "watches", name), Buffer.from("{"));

    await startWatches(definitions, directory);
    await until("it fires", async () => readOutput("a").split("\n").length === 3);
    assert.ok(log.some((line) => line.includes("[WARN]") && line.includes(name)));
  });
});
