import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Terminal } from "../../../src/cli/command.ts";
import { COMMANDS, type LeafCommand } from "../../../src/cli/commands.ts";
import { runCli } from "../../../src/cli/main.ts";

export interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string | Buffer;
  /** Whether standard output is a terminal. By default it is a pipe. */
  readonly isTerminal?: boolean;
  /** Interrupts the command once it prints a line that matches. */
  readonly interruptAt?: RegExp;
}

/** Runs a command line in this process and returns its exit code and output. */
export async function kvorum(
  argv: readonly string[],
  { env = {}, input = "", isTerminal = false, interruptAt }: RunOptions = {},
): Promise<Outcome> {
  const out: Buffer[] = [];
  const err: string[] = [];
  let interrupt: (() => void) | undefined;
  const terminal: Terminal = {
    env,
    isOutputTty: isTerminal,
    write: (text) => void out.push(Buffer.from(text as string)),
    print(line) {
      out.push(Buffer.from(`${line}\n`));
      if (interruptAt?.test(line)) interrupt?.();
    },
    error: (line) => void err.push(`${line}\n`),
    input: async () => Buffer.from(input as string),
    onInterrupt(handle) {
      interrupt = () => handle("SIGINT");
      return { [Symbol.dispose]() {} };
    },
  };
  const code = await runCli(argv, terminal);
  return { code, out: Buffer.concat(out).toString("utf8"), err: err.join("") };
}

/** Lists every command with its full name, such as `kv put`. */
export function* listCommands(commands = COMMANDS, group = ""): Generator<[string, LeafCommand]> {
  for (const [name, command] of Object.entries(commands)) {
    if (command.kind === "group") yield* listCommands(command.commands, `${group}${name} `);
    else if (command.kind === "command" && !command.alias) yield [`${group}${name}`, command];
  }
}

/** An expected request and its response. */
export interface Exchange {
  /** Method, path and query, as sent. */
  readonly request: string;
  readonly body?: string;
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly answer?: string | Buffer;
}

/** A mock agent that sends scripted responses in order and records the requests it receives. */
export class ScriptedAgent implements AsyncDisposable {
  readonly requests: {
    readonly request: string;
    readonly body: string;
    readonly headers: IncomingMessage["headers"];
  }[] = [];
  readonly #server = createServer((request, response) => void this.#respond(request, response));
  readonly #script: Exchange[];

  private constructor(script: readonly Exchange[]) {
    this.#script = [...script];
  }

  static async start(script: readonly Exchange[], path?: string): Promise<ScriptedAgent> {
    const agent = new ScriptedAgent(script);
    await new Promise<void>((resolve) => {
      if (path === undefined) agent.#server.listen(0, "127.0.0.1", resolve);
      else agent.#server.listen(path, resolve);
    });
    return agent;
  }

  get address(): string {
    const { port } = this.#server.address() as AddressInfo;
    return `127.0.0.1:${port}`;
  }

  get env(): Readonly<Record<string, string>> {
    return { CONSUL_HTTP_ADDR: this.address };
  }

  /** The expected requests that have not been received. */
  get pendingRequests(): readonly string[] {
    return this.#script.map(({ request }) => request);
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const chunks: Buffer[] = [];
    for await (const chunk of request as AsyncIterable<Buffer>) chunks.push(chunk);
    const body = Buffer.concat(chunks).toString("utf8");
    // The ID of a bulk write is random.
    const line = `${request.method} ${request.url}`.replace(
      /\bchange=c[0-9a-f]{12}(&operation=\w+)?/,
      "change=ID",
    );
    // Like Consul, this agent does not know idempotency keys.
    if (line.startsWith("GET /v1/status/idempotency")) return void response.writeHead(404).end();
    this.requests.push({ request: line, body, headers: request.headers });
    const next = this.#script.shift();
    const expected =
      next !== undefined &&
      next.request === line &&
      (next.body === undefined || next.body === body);
    if (!expected) {
      response
        .writeHead(599)
        .end(
          `expected ${next === undefined ? "no request" : `${next.request} ${next.body ?? ""}`}, received ${line} ${body}`,
        );
      return;
    }
    // An agent reports an index even for a missing key.
    if (line.startsWith("GET /v1/kv/")) response.setHeader("x-consul-index", "1");
    response.writeHead(next.status ?? 200, { ...next.headers }).end(next.answer ?? "");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

/** Builds a KV entry in the API's format. */
export function entry(
  key: string,
  value: string | null,
  overrides: Readonly<Record<string, unknown>> = {},
): Record<string, unknown> {
  const encoded = value === null ? null : Buffer.from(value).toString("base64");
  return {
    LockIndex: 0,
    Key: key,
    Flags: 0,
    Value: encoded,
    CreateIndex: 7,
    ModifyIndex: 9,
    ...overrides,
  };
}
