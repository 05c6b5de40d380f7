import { indentJson, type JsonObject, writeJson } from "../../lib/util/json.ts";
import type { DockerCall, DockerCommand } from "./command.ts";
import { EngineRefusal } from "./engine-api.ts";
import type { DockerFlag } from "./flags.ts";
import { fill } from "./format.ts";

/** What can be inspected and removed by name or id. */
export interface Kind {
  readonly name: "service" | "node" | "secret" | "config" | "network";
  readonly path: string;
}

export const KINDS = {
  service: { name: "service", path: "/services" },
  node: { name: "node", path: "/nodes" },
  secret: { name: "secret", path: "/secrets" },
  config: { name: "config", path: "/configs" },
  network: { name: "network", path: "/networks" },
} as const satisfies Record<Kind["name"], Kind>;

/** There is nothing of this name, in docker's words. */
export class NoSuchThing extends EngineRefusal {
  override readonly name = "NoSuchThing";
  readonly #text: string;

  constructor({ name }: Kind, called: string) {
    super(404, `No such ${name}: ${called}`);
    this.#text = `Error: No such ${name}: ${called}`;
  }

  override get shown(): string {
    return this.#text;
  }
}

export function pathOf({ path }: Kind, called: string): string {
  return `${path}/${encodeURIComponent(called)}`;
}

/** Runs what asks for something by its name; that it is not there is told in docker's words. */
export async function named<T>(kind: Kind, called: string, ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (error) {
    if (error instanceof EngineRefusal && error.status === 404) throw new NoSuchThing(kind, called);
    throw error;
  }
}

export function thing({ api }: Pick<DockerCall, "api">, kind: Kind, called: string, query: Readonly<Record<string, string>> = {}): Promise<JsonObject> {
  return named(kind, called, () => api.object(pathOf(kind, called), { query }));
}

/** Does the same to each argument and prints what it gives; what fails is told at the end, and makes the exit code 1. */
export async function each(
  { args, terminal }: Pick<DockerCall, "args" | "terminal">,
  run: (called: string) => Promise<string>,
  between = "\n",
): Promise<number> {
  const faults: string[] = [];
  for (const called of args) {
    try {
      terminal.print(await run(called));
    } catch (error) {
      if (!(error instanceof EngineRefusal)) throw error;
      faults.push(error.shown);
    }
  }
  if (faults.length > 0) terminal.error(faults.join(between));
  return faults.length > 0 ? 1 : 0;
}

export function removeCommand(kind: Kind, flags: readonly DockerFlag[] = []): DockerCommand {
  const NAME = kind.name.toUpperCase();
  return {
    usage: `${kind.name} rm ${flags.length === 0 ? "" : "[OPTIONS] "}${NAME} [${NAME}...]`,
    help: kind.name === "node" ? "Remove one or more nodes from the swarm" : `Remove one or more ${kind.name}s`,
    flags,
    least: 1,
    run: (call) =>
      each(call, async (called) => {
        await named(kind, called, () => call.api.ask("DELETE", pathOf(kind, called), { query: call.flags.bool("force") ? { force: "1" } : {} }));
        return called;
      }),
  };
}

export interface Inspecting {
  readonly kind: Kind;
  /** For people to read. */
  readonly pretty?: (object: JsonObject, call: DockerCall) => string | Promise<string>;
  /** What an argument stands for, such as `self`. */
  readonly resolve?: (called: string, call: DockerCall) => Promise<string>;
  readonly query?: Readonly<Record<string, string>>;
}

export function inspectCommand({ kind, pretty, resolve, query = {} }: Inspecting): DockerCommand {
  const NAME = kind.name.toUpperCase();
  return {
    usage: `${kind.name} inspect [OPTIONS] ${kind.name === "node" ? "self|" : ""}${NAME} [${NAME}...]`,
    help: `Display detailed information on one or more ${kind.name}s`,
    flags: [
      { name: "format", short: "f", kind: "string", help: "Format the output using the given Go template" },
      ...(pretty === undefined ? [] : [{ name: "pretty", kind: "bool", help: "Print the information in a human friendly format" } as const]),
    ],
    least: 1,
    async run(call) {
      const { args, flags, terminal } = call;
      const isPretty = flags.bool("pretty") || flags.string("format") === "pretty";
      if (flags.bool("pretty") && flags.has("format")) {
        terminal.error("--format is incompatible with human friendly format");
        return 1;
      }
      const found: JsonObject[] = [];
      let fault = "";
      for (const called of args) {
        try {
          found.push(await thing(call, kind, (await resolve?.(called, call)) ?? called, query));
        } catch (error) {
          if (!(error instanceof EngineRefusal)) throw error;
          // As docker says it: of a service in small letters, of a network without the status.
          const text = kind.name === "service" ? error.shown.replace("No such", "no such") : error.shown;
          fault = error instanceof NoSuchThing && kind.name !== "network" ? `Status: ${text}, Code: 1` : text;
          break;
        }
      }
      const format = flags.string("format");
      if (isPretty && pretty !== undefined) for (const object of found) terminal.write(await pretty(object, call));
      else if (format === "") terminal.print(indentJson(writeJson(found)));
      else for (const object of found) terminal.print(fill(format, object));
      if (fault !== "") terminal.error(fault);
      return fault === "" ? 0 : 1;
    },
  };
}
