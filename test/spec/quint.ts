// Runs Quint, which is installed in spec/node_modules so that nothing else depends on it.
import { spawnSync } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isVariant, type Step, type Value } from "./values.ts";

export const SPEC_DIRECTORY = join(import.meta.dirname, "../../spec");
const QUINT_DIRECTORY = join(SPEC_DIRECTORY, "node_modules/@informalsystems/quint/dist/src");
export const HAS_QUINT = existsSync(QUINT_DIRECTORY);
const STEPS_PER_RUN = 600;

/** Checks the invariants in random runs of the specification, with `quint run`. */
export function runSpecification(seed: string, runs: number): { ok: boolean; output: string } {
  const args = [
    join(QUINT_DIRECTORY, "cli.js"),
    "run",
    "random_runs.qnt",
    "--backend=typescript", // The default backend would download a program.
    `--seed=${seed}`,
    `--max-samples=${runs}`,
    `--max-steps=${STEPS_PER_RUN}`,
    ...["--hide", "servers", "sent", "settled", "history"],
  ];
  // Quint exits without flushing a pipe, so its output goes to a file.
  const directory = mkdtempSync(join(tmpdir(), "kvorum-quint-"));
  const path = join(directory, "output");
  const file = openSync(path, "w");
  try {
    const { status } = spawnSync(process.execPath, args, {
      cwd: SPEC_DIRECTORY,
      stdio: ["ignore", file, file],
      env: { ...process.env, FORCE_COLOR: "0" },
    });
    // Quint prints a line for each state, even if all variables are hidden.
    const noise = /^(An example execution:|\[State \d+\].*|)\n/gm;
    return { ok: status === 0, output: readFileSync(path, "utf8").replace(noise, "") };
  } finally {
    closeSync(file);
    rmSync(directory, { recursive: true });
  }
}

// The command line takes a trace only as source text, which costs far more to parse than to
// evaluate. `Specification` therefore calls the evaluator. These are the parts of it that it uses.
type Expression = { readonly id: bigint; readonly kind: string } & Record<string, unknown>;
interface Declaration {
  readonly name?: string;
  readonly qualifier?: string;
  readonly expr?: Expression;
}
interface ParsedModules {
  readonly modules: readonly { readonly declarations: readonly Declaration[] }[];
  readonly table: ReadonlyMap<bigint, Declaration>;
  readonly errors: readonly { readonly message: string }[];
}
interface Evaluator {
  evaluate(expression: Expression): {
    isLeft(): boolean;
    readonly value: { readonly value?: unknown; readonly message?: string };
  };
  shift(): void;
}
interface RuntimeValue {
  toStr(): string;
  toBool(): boolean;
}

const loadQuintModule = createRequire(join(QUINT_DIRECTORY, "index.js"));

/** A parsed file of spec/, with its imports. */
export class Specification {
  readonly #ids: { nextId(): bigint };
  readonly #parsed: ParsedModules;
  readonly #definitions: ReadonlyMap<string | undefined, Declaration>;

  constructor(file: string) {
    const { newIdGenerator, fileSourceResolver, parse } = loadQuintModule("./index.js");
    const path = join(SPEC_DIRECTORY, file);
    const lookupPath = fileSourceResolver().lookupPath(SPEC_DIRECTORY, file);
    this.#ids = newIdGenerator();
    this.#parsed = parse(this.#ids, path, lookupPath, readFileSync(path, "utf8"));
    const [error] = this.#parsed.errors;
    if (error !== undefined) throw new Error(`Cannot parse ${path}: ${error.message}`);
    const declarations = this.#parsed.modules.flatMap((module) => module.declarations);
    this.#definitions = new Map(declarations.map((each) => [each.name, each]));
  }

  /** The names of all actions. */
  get actions(): string[] {
    return [...this.#definitions.values()].flatMap(({ name, qualifier }) =>
      name !== undefined && qualifier === "action" ? [name] : [],
    );
  }

  /**
   * Begins a run. The returned function takes one step of it, and returns `undefined`, or the name
   * of the rule that forbids the step. The rules in `waived` do not apply.
   */
  begin(waived: readonly string[] = []): (step: Step) => string | undefined {
    const { Evaluator } = loadQuintModule("./runtime/impl/evaluator.js");
    const { noExecutionListener } = loadQuintModule("./runtime/trace.js");
    const { newRng } = loadQuintModule("./rng.js");
    let violated: string | undefined;
    const listener = {
      ...noExecutionListener,
      onUserOperatorReturn: (call: { opcode: string }, [name, holds]: RuntimeValue[]): void => {
        if (call.opcode !== "rule" || holds?.toBool() !== false) return;
        if (name !== undefined && !waived.includes(name.toStr())) violated = name.toStr();
      },
    };
    const table = new Map(this.#parsed.table);
    const expr = this.#build(new Set(waived));
    for (const [id, declaration] of table)
      if (declaration.name === "WAIVED") table.set(id, { ...declaration, expr });
    const evaluator: Evaluator = new Evaluator(table, listener, newRng(0n));
    return ([name, ...args]) => {
      const definition = this.#definitions.get(name);
      if (definition === undefined) throw new Error(`The specification does not define ${name}`);
      const call =
        args.length === 0
          ? { id: this.#ids.nextId(), kind: "name", name }
          : this.#buildCall(name, args);
      table.set(call.id, definition);
      violated = undefined;
      const result = evaluator.evaluate(call);
      // A run fails with an error if a step other than its last is not enabled.
      if (result.isLeft() && definition.qualifier === "run" && violated !== undefined)
        return violated;
      if (result.isLeft()) return `The step cannot be evaluated: ${result.value.message}`;
      if (result.value.value !== true) return violated ?? `${name} is not enabled`;
      if (definition.qualifier === "action" || definition.qualifier === "run") evaluator.shift();
      return undefined;
    };
  }

  #buildCall(opcode: string, args: readonly Value[]): Expression {
    return { id: this.#ids.nextId(), kind: "app", opcode, args: args.map((a) => this.#build(a)) };
  }

  #build(value: Value): Expression {
    if (typeof value === "string") return { id: this.#ids.nextId(), kind: "str", value };
    if (typeof value === "number")
      return { id: this.#ids.nextId(), kind: "int", value: BigInt(value) };
    if (isVariant(value)) {
      const content =
        value.value === undefined ? this.#buildCall("Tup", []) : this.#build(value.value);
      return { ...this.#buildCall("variant", []), args: [this.#build(value.variant), content] };
    }
    if (value instanceof Set) return this.#buildCall("Set", [...value]);
    if (Array.isArray(value)) return this.#buildCall("List", value);
    return this.#buildCall("Rec", Object.entries(value).flat());
  }
}
