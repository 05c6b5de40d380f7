import { failCommand } from "../../../cli/command-helpers.ts";
import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import {
  type EngineCollection,
  type EngineCollections,
  EngineResponseError,
} from "../../../cli/docker/engine-api.ts";
import type { DockerFlag } from "../../../cli/docker/flags.ts";
import { INSPECT_FORMAT_FLAG, printInspected } from "./format.ts";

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

  constructor({ name }: SwarmObjectKind, nameOrId: string) {
    super(404, `No such ${name}: ${nameOrId}`);
  }

  override get displayMessage(): string {
    return `Error: ${this.message}`;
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

export function createRemoveCommand(
  kind: SwarmObjectKind,
  flags: readonly DockerFlag[] = [],
): DockerCommand {
  const NAME = kind.name.toUpperCase();
  return {
    usage: `${kind.name} rm ${flags.length === 0 ? "" : "[OPTIONS] "}${NAME} [${NAME}...]`,
    writes: true,
    help:
      kind.name === "node"
        ? "Remove one or more nodes from the swarm"
        : `Remove one or more ${kind.name}s`,
    flags,
    async execute(call) {
      const query = call.flags.bool("force") ? { force: "1" } : {};
      const errors: string[] = [];
      for (const nameOrId of call.args) {
        const path = `${kind.path}/${encodeURIComponent(nameOrId)}`;
        try {
          await withNotFoundError(kind, nameOrId, () =>
            call.api.request("DELETE", path, { query }),
          );
          call.terminal.print(nameOrId);
        } catch (error) {
          if (!(error instanceof EngineResponseError)) throw error;
          errors.push(error.displayMessage);
        }
      }
      return errors.length > 0 ? failCommand(call.terminal, errors.join("\n")) : 0;
    },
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
    writes: false,
    help: `Display detailed information on one or more ${kind.name}s`,
    flags: [
      INSPECT_FORMAT_FLAG,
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
    async execute(call) {
      const { args, flags, terminal } = call;
      const isPretty = flags.bool("pretty") || flags.string("format") === "pretty";
      if (flags.bool("pretty") && flags.has("format"))
        return failCommand(terminal, "--format is incompatible with human friendly format");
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
      if (isPretty && pretty !== undefined)
        for (const object of found) terminal.write(await pretty(object, call));
      else printInspected(call, found);
      if (errorMessage !== "") terminal.error(errorMessage);
      return errorMessage === "" ? 0 : 1;
    },
  };
}
