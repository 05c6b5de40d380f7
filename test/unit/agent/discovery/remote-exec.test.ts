import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { RemoteExec } from "../../../../src/agent/discovery/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import {
  byteStringToUtf8,
  bytesToByteString,
  utf8ToByteString,
} from "../../../../src/lib/util/byte-string.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import type { MethodRequest, RpcBackend } from "../../../../src/model/index.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";

/** A fake KV store whose keys are locked by one session. Set `gone` to end the session. */
class FakeKvStore {
  readonly values = new Map<string, string>();
  gone = false;
  readonly backend: Pick<RpcBackend, "call"> = {
    call: ((method: string, request: unknown) => this.#call(method, request)) as RpcBackend["call"],
  };

  async #call(method: string, request: unknown): Promise<unknown> {
    if (method === "KV.Get") {
      const value = this.values.get(byteStringToUtf8((request as MethodRequest<"KV.Get">).key));
      return { value: value === undefined ? undefined : { value: utf8ToByteString(value) } };
    }
    const { write } = request as MethodRequest<"KV.Apply">;
    assert.equal(write.verb, "lock");
    if (write.verb !== "lock" || this.gone) return false;
    assert.equal(write.session, "s1");
    this.values.set(byteStringToUtf8(write.key), byteStringToUtf8(bytesToByteString(write.value)));
    return true;
  }

  /** All output of the node, in order. */
  get output(): string {
    const names = [...this.values.keys()]
      .filter((key) => key.startsWith("_rexec/s1/n1/out/"))
      .sort();
    return names.map((key) => this.values.get(key)).join("");
  }
}

describe("RemoteExec", () => {
  let scope: Scope;
  let keys: FakeKvStore;
  let directory = "";
  let exec: RemoteExec;
  let admitsStrangers = false;
  const log: string[] = [];

  beforeEach(() => {
    admitsStrangers = false;
    scope = new Scope();
    directory = createTempDirectory("exec");
    log.length = 0;
    keys = new FakeKvStore();
    const platform = createRealPlatform(scope, {
      log: { level: "trace", write: (text) => void log.push(text) },
    });
    exec = scope.use(
      new RemoteExec({
        nodeName: "n1",
        backend: keys.backend,
        clock: platform.clock,
        processes: platform.processes,
        checkMayRun: () => {
          if (admitsStrangers) throw new KvorumError("permission-denied", "any machine can join");
        },
        logger: platform.log.logger,
      }),
    );
  });
  afterEach(async () => {
    await scope[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  const submitJob = (job: object | string, id = "e1"): void => {
    keys.values.set(
      "_rexec/s1/job",
      typeof job === "string"
        ? job
        : JSON.stringify({ Command: "", Args: null, Script: null, Wait: 2_000_000_000, ...job }),
    );
    exec.handleEvent({
      id,
      payload: Buffer.from(JSON.stringify({ Prefix: "_rexec", Session: "s1" })),
    });
  };
  const exitCode = (): Promise<string> =>
    until("the exit code is written", () => keys.values.get("_rexec/s1/n1/exit"));

  const jobs: readonly (readonly [what: string, job: object, output: string, code: string])[] = [
    ["a shell command", { Command: "echo $((1 + 2)); echo err >&2" }, "3\nerr\n", "0"],
    ["a program with arguments", { Args: ["/bin/echo", "a  b", "$HOME"] }, "a  b $HOME\n", "0"],
    [
      "a script",
      { Script: Buffer.from("#!/bin/sh\necho from script\nexit 4\n").toString("base64") },
      "from script\n",
      "4",
    ],
    ["a failing command", { Command: "exit 3" }, "", "3"],
    ["a command that cannot start", { Args: ["/nosuch"] }, "", "255"],
    ["a command killed by a signal", { Command: "kill -9 $$" }, "", "-1"],
  ];
  for (const [what, job, output, code] of jobs) {
    it(`acknowledges ${what} and sends its output and exit code`, async () => {
      submitJob(job);

      assert.equal(await exitCode(), code);
      assert.equal(keys.values.get("_rexec/s1/n1/ack"), "");
      assert.equal(keys.output, output);
    });
  }

  it("runs nothing while any machine could have sent the job", async () => {
    admitsStrangers = true;
    submitJob({ Command: "true" });

    await until("the job is refused", () => log.join("").includes("any machine can join"));
    assert.deepEqual([...keys.values.keys()], ["_rexec/s1/job"]);
  });

  it("sends long output completely in 4 KiB chunks", async () => {
    submitJob({ Command: "seq 1 40000" });
    await exitCode();

    assert.equal(keys.output, Array.from({ length: 40_000 }, (_, at) => `${at + 1}\n`).join(""));
    assert.ok(Math.max(...[...keys.values.values()].map((value) => value.length)) <= 4_096);
  });

  it("sends heartbeats while there is no output", async () => {
    submitJob({
      Command: `while [ ! -e ${join(directory, "go")} ]; do sleep 0.02; done`,
      Wait: 100_000_000,
    });
    await until("two heartbeats are sent", () => keys.values.has("_rexec/s1/n1/out/00001"));

    assert.equal(keys.output, "");
    await scope[Symbol.asyncDispose]();
  });

  it("kills the command when the session ends or the agent stops", async () => {
    const sleeper = (name: string): string =>
      `sleep 300 & echo $! > ${join(directory, name)}; wait`;
    submitJob({ Command: sleeper("a"), Wait: 100_000_000 }, "e1");
    await until(
      "the first command is running",
      () =>
        existsSync(join(directory, "a")) &&
        readFileSync(join(directory, "a"), "utf8").endsWith("\n"),
    );
    keys.gone = true;
    await until(
      "the first command has exited",
      () => !isAlive(Number(readFileSync(join(directory, "a"), "utf8"))),
    );

    keys.gone = false;
    submitJob({ Command: sleeper("b") }, "e2");
    await until(
      "the second command is running",
      () =>
        existsSync(join(directory, "b")) &&
        readFileSync(join(directory, "b"), "utf8").endsWith("\n"),
    );
    await scope[Symbol.asyncDispose]();
    await until(
      "the second command has exited",
      () => !isAlive(Number(readFileSync(join(directory, "b"), "utf8"))),
    );
  });

  it("logs an error and runs nothing for a malformed event or job", async () => {
    exec.handleEvent({ id: "e1", payload: Buffer.from("{") });
    exec.handleEvent({ id: "e2", payload: Buffer.from('{"Prefix":"_rexec","Session":"s9"}') });
    submitJob("[]", "e3");
    submitJob({ Args: [1] }, "e4");

    await until(
      "all errors are logged",
      () => log.filter((line) => line.includes("[ERROR]")).length === 4,
    );
    assert.equal([...keys.values.keys()].join(" "), "_rexec/s1/job");
  });

  it("runs at most 32 jobs concurrently [slow]", async () => {
    for (let at = 0; at < 33; at++) submitJob({ Command: "true" }, `e${at}`);

    await exitCode();
    assert.equal(log.filter((line) => line.includes("Too many concurrent remote execs")).length, 1);
  });
});
