import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import type { TestContext } from "node:test";
import { type RunningCommand, startCommand } from "../running-command.ts";
import { kvorum, type Outcome } from "../support.ts";
import { TemplateSite } from "../template/support.ts";

/** A directory with the configuration file `conf`. In all text, `@DIR` stands for its path. */
export class ToolSite extends TemplateSite {
  readonly #test: TestContext;

  constructor(t: TestContext, config: string) {
    super(t, "");
    this.#test = t;
    this.save("conf", config);
  }

  save(name: string, text: string): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    this.write(name, this.#expand(text));
  }

  runTool(tool: string, ...args: readonly string[]): Promise<Outcome> {
    return kvorum(this.listArguments(tool, "-once", ...args), { env: this.env });
  }

  startTool(tool: string, ...args: readonly string[]): RunningCommand {
    return startCommand(this.#test, this.listArguments(tool, ...args), this.env);
  }

  listArguments(tool: string, ...args: readonly string[]): readonly string[] {
    return [tool, "-config=@DIR/conf", ...args].map((word) => this.#expand(word));
  }

  #expand(text: string): string {
    return text.replaceAll("@DIR", this.directory);
  }
}
