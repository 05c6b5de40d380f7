import { indentJson, type JsonValue, writeJson } from "../../lib/util/json.ts";
import type { DockerCommand, DockerCommandContext } from "./command.ts";
import {
  type EngineCollection,
  type EngineCollections,
  EngineResponseError,
} from "./engine-api.ts";
import type { DockerFlag } from "./flags.ts";
import { renderFormatTemplate } from "./format.ts";

/** A type of object that can be inspected and removed by name or ID. */
export interface SwarmObjectKind<P extends EngineCollection = EngineCollection> {
  readonly name: "service" | "node" | "secret" | "config" | "network";
  readonly path: P;
}

export const SWARM_OBJECT_KINDS = {
  service: { name: "service", path: "/services" },
  node: { name: "node", path: "/nodes" },
  secret: { name: "secret", path: "/secrets" },
  config: { name: "config", path: "/configs" },
  network: { name: "network", path: "/networks" },
} as const satisfies Record<SwarmObjectKind["name"], SwarmObjectKind>;

/** Thrown when an object does not exist. The message matches Docker's. */
class NoSuchObjectError extends EngineResponseError {
  override readonly name = "NoSuchObjectError";
  readonly #text: string;

  constructor({ name }: SwarmObjectKind, nameOrId: string) {
    super(404, `No such ${name}: ${nameOrId}`);
    this.#text = `Error: No such ${name}: ${nameOrId}`;
  }

  override get displayMessage(): string {
    return this.#text;
  }
}

/** Runs a request for a named object, and converts a 404 response to Docker's "No such" error. */
export async function withNotFoundError<T>(
  kind: SwarmObjectKind,
  nameOrId: string,
  request: () => Promise<T>,
): Promise<T> {
  try {
    return await request();
  } catch (error) {
    if (error instanceof EngineResponseError && error.status === 404)
      throw new NoSuchObjectError(kind, nameOrId);
    throw error;
  }
}

export function getSwarmObject<P extends EngineCollection>(
  { api }: Pick<DockerCommandContext, "api">,
  kind: SwarmObjectKind<P>,
  nameOrId: string,
  query: Readonly<Record<string, string>> = {},
): Promise<EngineCollections[P]> {
  return withNotFoundError(kind, nameOrId, () => api.inspect(kind.path, nameOrId, { query }));
}

/**
 * Runs an operation for each argument and prints its result. Prints any errors at the end and
 * returns 1 if there were any.
 */
async function runForEachArgument(
  { args, terminal }: Pick<DockerCommandContext, "args" | "terminal">,
  run: (nameOrId: string) => Promise<string>,
  separator = "\n",
): Promise<number> {
  const errors: string[] = [];
  for (const nameOrId of args) {
    try {
      terminal.print(await run(nameOrId));
    } catch (error) {
      if (!(error instanceof EngineResponseError)) throw error;
      errors.push(error.displayMessage);
    }
  }
  if (errors.length > 0) terminal.error(errors.join(separator));
  return errors.length > 0 ? 1 : 0;
}

export function createRemoveCommand(
  kind: SwarmObjectKind,
  flags: readonly DockerFlag[] = [],
): DockerCommand {
  const NAME = kind.name.toUpperCase();
  return {
    usage: `${kind.name} rm ${flags.length === 0 ? "" : "[OPTIONS] "}${NAME} [${NAME}...]`,
    help:
      kind.name === "node"
        ? "Remove one or more nodes from the swarm"
        : `Remove one or more ${kind.name}s`,
    flags,
    minArgs: 1,
    run: (call) =>
      runForEachArgument(call, async (nameOrId) => {
        await withNotFoundError(kind, nameOrId, () =>
          call.api.request("DELETE", `${kind.path}/${encodeURIComponent(nameOrId)}`, {
            query: call.flags.bool("force") ? { force: "1" } : {},
          }),
        );
        return nameOrId;
      }),
  };
}

export interface InspectCommandOptions<P extends EngineCollection> {
  readonly kind: SwarmObjectKind<P>;
  /** Formats the object for `--pretty`. */
  readonly pretty?: (
    object: EngineCollections[P],
    call: DockerCommandContext,
  ) => string | Promise<string>;
  /** Resolves an alias such as `self` to a name or ID. */
  readonly resolve?: (nameOrId: string, call: DockerCommandContext) => Promise<string>;
  readonly query?: Readonly<Record<string, string>>;
}

export function createInspectCommand<P extends EngineCollection>({
  kind,
  pretty,
  resolve,
  query = {},
}: InspectCommandOptions<P>): DockerCommand {
  const NAME = kind.name.toUpperCase();
  return {
    usage: `${kind.name} inspect [OPTIONS] ${kind.name === "node" ? "self|" : ""}${NAME} [${NAME}...]`,
    help: `Display detailed information on one or more ${kind.name}s`,
    flags: [
      {
        name: "format",
        short: "f",
        kind: "string",
        help: "Format the output using the given Go template",
      },
      ...(pretty === undefined
        ? []
        : [
            {
              name: "pretty",
              kind: "bool",
              help: "Print the information in a human friendly format",
            } as const,
          ]),
    ],
    minArgs: 1,
    async run(call) {
      const { args, flags, terminal } = call;
      const isPretty = flags.bool("pretty") || flags.string("format") === "pretty";
      if (flags.bool("pretty") && flags.has("format")) {
        terminal.error("--format is incompatible with human friendly format");
        return 1;
      }
      const found: EngineCollections[P][] = [];
      let errorMessage = "";
      for (const nameOrId of args) {
        try {
          found.push(
            await getSwarmObject(call, kind, (await resolve?.(nameOrId, call)) ?? nameOrId, query),
          );
        } catch (error) {
          if (!(error instanceof EngineResponseError)) throw error;
          // Match Docker's output: the error message for a service is lowercase, and the error for
          // a network does not include a status.
          const text =
            kind.name === "service"
              ? error.displayMessage.replace("No such", "no such")
              : error.displayMessage;
          errorMessage =
            error instanceof NoSuchObjectError && kind.name !== "network"
              ? `Status: ${text}, Code: 1`
              : text;
          break;
        }
      }
      const format = flags.string("format");
      const json = found as unknown as readonly JsonValue[];
      if (isPretty && pretty !== undefined)
        for (const object of found) terminal.write(await pretty(object, call));
      else if (format === "") terminal.print(indentJson(writeJson(json)));
      else for (const object of json) terminal.print(renderFormatTemplate(format, object));
      if (errorMessage !== "") terminal.error(errorMessage);
      return errorMessage === "" ? 0 : 1;
    },
  };
}
