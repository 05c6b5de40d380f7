import {
  isConnectWatchType,
  parseCommonWatchParams,
  parseWatchPlan,
  rejectUnknownWatchParams,
  runWatch,
  WatchConfigError,
  type WatchHandlerInput,
  WatchParameters,
  type WatchPlan,
  WatchStateMachine,
} from "../../agent/watch/index.ts";
import {
  type Client,
  isHiddenResult,
  isRefusal,
  runBlockingQuery,
  sleepUnlessAborted,
  TransportError,
} from "../../api/client/index.ts";
import { createChildAbortController, waitForAbort } from "../../lib/util/async/abort.ts";
import { parseGoBool } from "../../lib/util/encoding/go-quote.ts";
import { indentJson } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import { startChildProcess } from "../child.ts";
import { type Command, formatCommandHelp, type Terminal } from "../command.ts";
import { type CommandContext, failCommand, withApiClient } from "../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import { explainEmptyList, explainEmptyPrefix } from "../hidden-by-acls.ts";

const FLAGS: readonly FlagSpec[] = [
  {
    name: "filter",
    kind: "string",
    help: "Filter expression, with -type=services, nodes, service or checks.",
  },
  { name: "key", kind: "string", help: "Key to watch, with -type=key." },
  {
    name: "name",
    kind: "string",
    help: "Event to watch, with -type=event. Defaults to all events.",
  },
  {
    name: "passingonly",
    kind: "string",
    value: "[true|false]",
    help: "Includes only instances with passing checks, with -type=service.",
  },
  { name: "prefix", kind: "string", help: "Prefix to watch, with -type=keyprefix." },
  {
    name: "service",
    kind: "string",
    help: "Service to watch, with -type=service, checks or problems.",
  },
  {
    name: "shell",
    kind: "bool",
    help: "Runs the command in a shell ($SHELL or /bin/sh). Enabled by default.",
  },
  {
    name: "state",
    kind: "string",
    help: "Check state to watch, with -type=checks. Defaults to all states.",
  },
  {
    name: "tag",
    kind: "strings",
    help: "Service tag to filter by, with -type=service. May be specified multiple times.",
  },
  {
    name: "type",
    kind: "string",
    help: "What to watch: key, keyprefix, services, nodes, service, checks, event or problems.",
  },
];

export const watchCommand: Command = {
  usage: "watch [options] [child...]",
  writes: false,
  help: `Watches a key, the keys under a prefix, services, nodes, the instances of a service, checks, events or problems. The command runs at the start and
after each change. It reads the new state as JSON from standard input, and the index from CONSUL_INDEX. Without a command, prints the
current state once.

    $ kvorum watch -type=key -key=config/limit ./apply.sh
    $ kvorum watch -type=service -service=web -passingonly=true
    $ kvorum watch -type=problems ./page-me.sh`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: FLAGS,
  async run(flags, terminal) {
    const plan = buildWatchPlan(flags);
    if (typeof plan === "string") return failCommand(terminal, plan);
    return withApiClient(
      { flags, terminal, errorPrefix: "Error querying Consul agent" },
      async (client) => {
        const stop = new AbortController();
        using _ = terminal.onInterrupt(() => stop.abort());
        let code = 0;
        let mayBeHidden = false;
        let hasAnswer = false;
        const core = new WatchStateMachine({
          plan,
          digest: (text) => text,
          seen: undefined,
          fireAtStart: true,
        });
        await runWatch(
          core,
          plan.question,
          {
            ask: async (question, options) => {
              const result = await runBlockingQuery(client, question, options);
              mayBeHidden = result.mayBeHidden;
              hasAnswer = true;
              return result;
            },
            handle: async (change, signal) => {
              if (mayBeHidden) await explainEmptyResult(client, { flags, terminal });
              const error =
                flags.rest.length === 0
                  ? printChange(change, terminal)
                  : await runHandler(change, { flags, terminal, signal });
              if (error !== undefined) code = failCommand(terminal, error);
              // As in Consul, a failed handler ends the command. Its next start delivers the state.
              return error === undefined && flags.rest.length > 0 ? "handled" : "end";
            },
            remember: async () => undefined,
            pause: sleepUnlessAborted,
            failed: (error, retryInMs) => {
              const lacksPermission = isHiddenResult(error) || (isRefusal(error) && !!error.detail);
              // Without a handler, the command reads once, so a denial is not retried.
              if (flags.rest.length === 0 && lacksPermission) throw error;
              hasAnswer ||= lacksPermission;
              // A wrong address or an unknown token would otherwise be retried forever.
              if (!hasAnswer && (error instanceof TransportError || isRefusal(error))) throw error;
              terminal.error(
                `[ERROR] watch: Watch errored: type=${plan.type} error="${error.message}" retry=${retryInMs / 1000}s`,
              );
            },
          },
          stop.signal,
        );
        return code;
      },
    );
  },
};

/** Warns if the token's rules may be the reason why a watched list is empty. */
async function explainEmptyResult(
  client: Client,
  { flags, terminal }: CommandContext,
): Promise<void> {
  const prefix = flags.string("prefix");
  if (prefix !== "") return explainEmptyPrefix(client, terminal, prefix.replace(/^\//, ""));
  // A denied watch of one key or one service fails, so its empty result needs no warning.
  if (!flags.string("key") && !flags.string("service")) await explainEmptyList(client, terminal);
}

/** Builds the watch plan from flags. Returns an error message if they are invalid. */
function buildWatchPlan(flags: FlagSet): WatchPlan | string {
  const passing = flags.string("passingonly");
  const passingOnly = passing === "" ? undefined : parseGoBool(passing);
  if (passing !== "" && passingOnly === undefined)
    return `Failed to parse passingonly flag: strconv.ParseBool: parsing ${JSON.stringify(passing)}: invalid syntax`;
  const getOptional = (name: string): string | undefined => flags.string(name) || undefined;
  const from = new WatchParameters({
    ...Object.fromEntries(
      ["type", "datacenter", "filter", "key", "name", "prefix", "service", "state"].map((name) => [
        name,
        getOptional(name),
      ]),
    ),
    tag: flags.has("tag") ? flags.strings("tag") : undefined,
    stale: flags.bool("stale") || undefined,
    passingonly: passingOnly,
  });
  try {
    const common = parseCommonWatchParams(from);
    if (isConnectWatchType(common.type) || common.type === "agent_service")
      return `Type ${common.type} is not supported in the CLI tool`;
    const plan = parseWatchPlan(from, common);
    rejectUnknownWatchParams(from);
    return plan;
  } catch (error) {
    if (!(error instanceof WatchConfigError)) throw error;
    return from.has("type") || flags.string("type") !== ""
      ? error.message
      : `${error.message}\n\n${formatCommandHelp(watchCommand).trimEnd()}`;
  }
}

function printChange({ text }: WatchHandlerInput, terminal: Terminal): undefined {
  terminal.print(indentJson(text));
}

/**
 * Runs the handler and returns an error message if it fails. On interrupt, sends it SIGTERM and
 * returns without waiting.
 */
async function runHandler(
  { text, index }: WatchHandlerInput,
  { flags, terminal, signal }: CommandContext & { readonly signal: AbortSignal },
): Promise<string | undefined> {
  const child = startChildProcess({
    words: flags.rest,
    shell: flags.bool("shell", true),
    env: { ...terminal.env, CONSUL_INDEX: index, KVORUM_INDEX: index },
    input: Buffer.from(`${text}\n`),
  });
  using running = createChildAbortController(signal);
  const end = await Promise.race([child.ended, waitForAbort(running.signal)]);
  if (end === undefined) child.kill("SIGTERM");
  if (end === undefined || end.kind === "done") return undefined;
  return `Error ${end.kind === "failed" ? "executing" : "starting"} handler: ${end.reason}`;
}
