import {
  type Client,
  KvClient,
  RenewingSession,
  sleepUnlessAborted,
} from "../../api/client/index.ts";
import { realClock } from "../../lib/platform/index.ts";
import { durationToMs } from "../../lib/util/duration.ts";
import { getErrorMessage, KvorumError, wrapError } from "../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, writeJson } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import {
  failCommand,
  failWithUsage,
  reportCommandError,
  withApiClient,
} from "../command-helpers.ts";
import { EVENT_FILTER_FLAGS, validateEventFilters } from "../event-filters.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import { ExecProgressPrinter } from "./exec/progress.ts";
import { watchJobResults } from "./exec/results.ts";

const NS_PER_MS = 1_000_000n;
const DEFAULT_WAIT_NS = 2_000n * NS_PER_MS;
const DEFAULT_REPLICATION_NS = 200n * NS_PER_MS;
/** Name of the event that agents listen for. */
const EVENT = "_rexec";

const FLAGS: readonly FlagSpec[] = [
  ...EVENT_FILTER_FLAGS,
  {
    name: "prefix",
    kind: "string",
    help: "Key prefix under which the job and its results are stored. Defaults to _rexec.",
  },
  {
    name: "shell",
    kind: "bool",
    help: "Runs the command in a shell on each node. Enabled by default.",
  },
  {
    name: "verbose",
    kind: "bool",
    help: "Prints each step, including acknowledgments and heartbeats from nodes.",
  },
  {
    name: "wait",
    kind: "duration",
    help: "How long to wait without output before the job is considered finished. Doubled while nodes are still running it. Defaults to 2s.",
  },
  {
    name: "wait-repl",
    kind: "duration",
    help: "How long to wait for the job to replicate to all servers before notifying the nodes. Defaults to 200ms.",
  },
];

export const execCommand: Command = {
  usage: "exec [options] [-|command...]",
  writes: true,
  help: `Runs a command on all nodes whose agents allow it (disable_remote_exec = false) and prints the output. The job and the output travel
through the key-value store. With -, the command is a script read from standard input.

    $ kvorum exec uptime
    $ kvorum exec -service=web -wait=10s 'systemctl restart web && echo done'

Exits with 2 if the command failed on a node, or a node that accepted it did not finish.`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: FLAGS,
  async run(flags, terminal) {
    const job = await buildJob(flags, terminal);
    if (typeof job === "number") return job;
    return withApiClient(
      { flags, terminal, errorPrefix: "Error querying Consul agent" },
      async (client) => {
        const self = await client.json("GET", "/v1/agent/self");
        return new ExecRun(client, { flags, terminal, job, self: parseAgentIdentity(self) }).run();
      },
    );
  },
};

/** The job specification that agents execute. `Wait` is in nanoseconds. */
interface Job {
  readonly Command: string;
  readonly Args: readonly string[] | null;
  readonly Script: string | null;
  readonly Wait: bigint;
}

/**
 * Builds the job from flags and standard input. If they are invalid, prints an error and returns an
 * exit code.
 */
async function buildJob(flags: FlagSet, terminal: Terminal): Promise<Job | number> {
  const shell = flags.bool("shell", true);
  const line = flags.rest.join(" ");
  const fromInput = line === "-";
  if (fromInput && !shell)
    return failCommand(terminal, "Cannot configure -shell=false when reading from stdin");
  const script = fromInput ? await terminal.input() : Buffer.alloc(0);
  if (line === "" || (fromInput && script.length === 0))
    return failWithUsage(terminal, execCommand, "Must specify a command to execute");
  const error = validateEventFilters(flags);
  if (error !== undefined) return failCommand(terminal, error);
  return {
    Command: shell && !fromInput ? line : "",
    Args: shell ? null : flags.rest,
    Script: fromInput ? script.toString("base64") : null,
    Wait: flags.big("wait") ?? DEFAULT_WAIT_NS,
  };
}

interface ExecOptions {
  readonly flags: FlagSet;
  readonly terminal: Terminal;
  readonly job: Job;
  /** The agent that the CLI is connected to. */
  readonly self: { readonly node: string; readonly datacenter: string };
}

class ExecRun {
  readonly #client: Client;
  readonly #options: ExecOptions;
  readonly #kv: KvClient;
  readonly #stop = new AbortController();

  constructor(client: Client, options: ExecOptions) {
    this.#client = client;
    this.#options = options;
    this.#kv = new KvClient(client);
  }

  async run(): Promise<number> {
    const { terminal } = this.#options;
    using _ = terminal.onInterrupt(() => this.#stop.abort());
    let session: RenewingSession;
    try {
      session = await this.#createSession();
    } catch (error) {
      return reportCommandError(error, "Failed to create session", terminal);
    }
    await using ownedSession = session;
    this.#printVerbose(`Created remote execution session: ${ownedSession.id}`);
    return await this.#withSession(ownedSession.id);
  }

  async #withSession(session: string): Promise<number> {
    const { terminal, flags } = this.#options;
    const jobPrefix = joinPath(flags.string("prefix", EVENT), session);
    try {
      const put = await this.#kv.put(`${jobPrefix}/job`, writeJson({ ...this.#options.job }), {
        acquire: session,
      });
      if (!put) return failCommand(terminal, "Failed to create job file: could not be locked");
    } catch (error) {
      return reportCommandError(error, "Failed to create job file", terminal);
    }
    this.#printVerbose("Uploaded remote execution spec");
    try {
      await sleepUnlessAborted(
        durationToMs(flags.big("wait-repl") ?? DEFAULT_REPLICATION_NS),
        this.#stop.signal,
      );
      if (this.#stop.signal.aborted) return 1;
      this.#printVerbose(`Fired remote execution event: ${await this.#fire(session)}`);
    } catch (error) {
      const code = reportCommandError(error, "Failed to fire event", terminal);
      if (error instanceof KvorumError && error.detail !== "")
        terminal.error(`Missing permission: ${error.detail}`);
      return code;
    }
    try {
      return await this.#waitForJob(jobPrefix);
    } finally {
      // Destroying the session deletes any remaining keys.
      await this.#kv.delete(`${jobPrefix}`, { recurse: true }).catch(getErrorMessage);
    }
  }

  /**
   * Creates the job's session. For a remote datacenter, the session is attached to a server in that
   * datacenter and is invalidated only by its TTL.
   */
  async #createSession(): Promise<RenewingSession> {
    const { flags, terminal, self } = this.#options;
    const datacenter = flags.string("datacenter");
    const environment = { clock: realClock, transport: this.#client };
    if (datacenter === "" || datacenter === self.datacenter)
      return RenewingSession.create(environment, { name: "Remote Exec", behavior: "delete" });
    const node = await findRemoteServer(this.#client);
    terminal.print("Remote exec in foreign datacenter, using Session TTL");
    return RenewingSession.create(environment, {
      name: `Remote Exec via ${self.node}@${self.datacenter}`,
      behavior: "delete",
      node,
      checks: [],
    });
  }

  async #fire(session: string): Promise<string> {
    const { flags } = this.#options;
    const query = Object.fromEntries(
      ["node", "service", "tag"].map((filter) => [filter, flags.string(filter) || undefined]),
    );
    const body = writeJson({ Prefix: flags.string("prefix", EVENT), Session: session });
    const fired = await this.#client.json("PUT", `/v1/event/fire/${EVENT}`, { query, body });
    return isJsonObject(fired) ? String(fired["ID"]) : "";
  }

  async #waitForJob(jobPrefix: string): Promise<number> {
    const { terminal, flags, job } = this.#options;
    const progress = new ExecProgressPrinter({
      terminal,
      verbose: flags.bool("verbose"),
      waitMs: durationToMs(job.Wait),
    });
    const controller = new AbortController();
    const results = watchJobResults(this.#kv, {
      directory: `${jobPrefix}/`,
      waitMs: durationToMs(job.Wait),
      signal: AbortSignal.any([controller.signal, this.#stop.signal]),
    });
    try {
      const code = await progress.follow(results, this.#stop.signal);
      if (code === 0 && !progress.isAcknowledged) await this.#suggestServiceExec();
      return code;
    } catch (error) {
      if (this.#stop.signal.aborted) return 1;
      return reportCommandError(error, "Failed to read results", terminal);
    } finally {
      controller.abort();
    }
  }

  /** Points to `service exec` if the command begins with the name of a service. */
  async #suggestServiceExec(): Promise<void> {
    const { flags, terminal } = this.#options;
    const [name = "", ...command] = flags.rest;
    if (command.length === 0) return;
    const services = await this.#client.json("GET", "/v1/catalog/services").catch(() => undefined);
    if (isJsonObject(services) && Object.hasOwn(services, name))
      terminal.error(
        `This command runs on nodes. To run it in a task of ${name}, use: kvorum service exec ${flags.rest.join(" ")}`,
      );
  }

  #printVerbose(line: string): void {
    if (this.#options.flags.bool("verbose")) this.#options.terminal.print(line);
  }
}

function parseAgentIdentity(self: unknown): ExecOptions["self"] {
  const config =
    typeof self === "object" && self !== null && "Config" in self ? self.Config : undefined;
  const { NodeName: node = "", Datacenter: datacenter = "" } =
    typeof config === "object" && config !== null ? (config as Record<string, unknown>) : {};
  return { node: String(node), datacenter: String(datacenter) };
}

async function findRemoteServer(client: Client): Promise<string> {
  try {
    const servers = await client.json("GET", "/v1/health/service/consul", {
      query: { passing: "1" },
    });
    const [first] = isJsonArray(servers) ? servers : [];
    const node =
      isJsonObject(first) && isJsonObject(first["Node"]) ? first["Node"]["Node"] : undefined;
    if (typeof node !== "string")
      throw new KvorumError("internal", "No Consul servers in remote datacenter");
    return node;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw wrapError(error.code, "Failed to find Consul server in remote datacenter", error);
  }
}

/** Joins path segments and collapses repeated slashes, as Go does. */
function joinPath(prefix: string, name: string): string {
  return `${prefix}/${name}`.replace(/\/+/g, "/");
}
