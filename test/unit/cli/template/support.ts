import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { agent, json, ROOT } from "../../api/consul/acl-agent.ts";
import { type RunningCommand, startCommand } from "../running-command.ts";
import { kvorum, type Outcome } from "../support.ts";

/** A directory with the template `in`, which `kvorum template` renders to `out`. */
export class TemplateSite {
  readonly directory = createTempDirectory("template");
  readonly env: Record<string, string> = {
    PATH: process.env["PATH"] ?? "",
    DIR: this.directory,
    KVORUM_HTTP_ADDR: agent.httpAddress ?? "",
    KVORUM_HTTP_TOKEN: ROOT,
  };
  readonly #test: TestContext;
  readonly #commands: RunningCommand[] = [];

  constructor(t: TestContext, template: string | Buffer) {
    this.#test = t;
    this.write("in", template);
    t.after(async () => {
      await Promise.all(this.#commands.map((command) => command.stop()));
      removeDirectory(this.directory);
    });
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  write(name: string, content: string | Buffer): void {
    writeFileSync(this.path(name), content);
  }

  read(name = "out"): string | undefined {
    return existsSync(this.path(name)) ? readFileSync(this.path(name), "utf8") : undefined;
  }

  /** Returns the option that renders a template. */
  flag(command = "", source = "in", destination = "out"): string {
    return `-template=${this.path(source)}:${this.path(destination)}:${command}`;
  }

  /** Runs the command with `-once`. */
  run(...args: readonly string[]): Promise<Outcome> {
    return kvorum(["template", "-once", ...this.#complete(args)], { env: this.env });
  }

  /** Returns the template's output, and asserts that the command succeeds. */
  async render(...args: readonly string[]): Promise<string | undefined> {
    const { code, err } = await this.run(...args);
    assert.equal(code, 0, err);
    return this.read();
  }

  /** Asserts that the command fails with a message, and leaves the file alone. */
  async assertRefused(message: RegExp, ...args: readonly string[]): Promise<string> {
    const before = this.read();
    const { code, err } = await this.run(...args);
    assert.match(err, message);
    assert.deepEqual([code, this.read()], [1, before]);
    return err;
  }

  start(...args: readonly string[]): RunningCommand {
    const command = startCommand(this.#test, ["template", ...this.#complete(args)], this.env);
    this.#commands.push(command);
    return command;
  }

  async waitFor(content: string, name = "out"): Promise<void> {
    await until(`${name} is ${JSON.stringify(content)}`, () => this.read(name) === content);
  }

  async waitForLog(message: RegExp): Promise<void> {
    await until(`the log matches ${message}`, () => {
      assert.match(this.#commands.at(-1)?.output ?? "", message);
      return true;
    });
  }

  #complete(args: readonly string[]): readonly string[] {
    return args.some((arg) => arg.startsWith("-template")) ? args : [this.flag(), ...args];
  }
}

/** Sets keys in one transaction, and deletes those whose value is `undefined`. */
export async function writeKeys(
  values: Readonly<Record<string, string | Buffer | undefined>>,
): Promise<void> {
  const operations = Object.entries(values).map(([Key, value]) => ({
    KV:
      value === undefined
        ? { Verb: "delete", Key }
        : { Verb: "set", Key, Value: Buffer.from(value).toString("base64") },
  }));
  await json("PUT txn", operations);
}
