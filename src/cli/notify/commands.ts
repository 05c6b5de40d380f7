import { formatGoJsonTime } from "../../lib/platform/index.ts";
import {
  type DeliveryResult,
  type NotificationStatus,
  RECEIVER_TYPES,
  type ReceiverInput,
  type SilenceStatus,
} from "../../model/index.ts";
import type { DockerCommand } from "../docker/command.ts";
import {
  describeErrorResponse,
  type EngineApiClient,
  EngineResponseError,
} from "../docker/engine-api.ts";
import { formatDockerTable } from "../docker/table.ts";
import { FlagError, type FlagSet } from "../flags.ts";
import { readSecretArgument } from "../input.ts";
import { JSON_FORMAT_FLAG, wantsJson } from "../json-format.ts";

const SEVERITIES = ["warning", "critical"] as const;

export const notifySetCommand: DockerCommand = {
  usage: "notify set [OPTIONS] NAME",
  writes: true,
  help: `Create or replace a receiver

The URL and the secret are never shown again. Give either as @FILE, or as - for standard input, to
keep it out of the shell's history.

    $ kvorum notify set hook --url https://example.com/hook --secret @token.txt
    $ kvorum notify set phone --type ntfy --url https://ntfy.sh/TOPIC --severity critical
    $ kvorum notify set mail --type email --url smtp://USER@mail.example.com:587 \\
        --secret @password.txt --from kvorum@example.com --to ops@example.com
    $ kvorum notify set alive --type heartbeat --url https://monitor.example.com/ping/ID`,
  flags: [
    {
      name: "delay",
      kind: "string",
      value: "duration",
      help: "How long a problem must last, or the time between heartbeats (default 1m)",
    },
    { name: "from", kind: "string", value: "address", help: "Sender of email" },
    {
      name: "include-logs",
      kind: "bool",
      help: "Send the output of failing health checks, and the last log lines of a task that has exited. They may contain secrets",
    },
    { name: "secret", kind: "string", help: "Bearer token, or the password of the SMTP user" },
    {
      name: "severity",
      kind: "string",
      help: "Lowest severity to send: warning (default) or critical",
    },
    { name: "to", kind: "strings", value: "address", help: "Recipient of email. Repeatable" },
    { name: "type", kind: "string", help: "webhook (default), slack, ntfy, email or heartbeat" },
    {
      name: "ui-url",
      kind: "string",
      help: "Address of the web UI for links, such as https://kvorum.example.com/ui/ (default: this agent's)",
    },
    { name: "url", kind: "string", help: "Where to send. Required" },
  ],
  async execute({ args: [name = ""], api, flags, terminal }) {
    if (!flags.has("url")) throw new FlagError("--url is required");
    if (flags.string("url") === "-" && flags.string("secret") === "-")
      throw new FlagError("only one of --url and --secret can be read from standard input");
    const receiver: ReceiverInput = {
      Type: parseChoice(flags, "type", RECEIVER_TYPES),
      URL: await readSecretArgument(flags.string("url"), terminal),
      Secret: await readSecretArgument(flags.string("secret"), terminal),
      From: flags.string("from"),
      To: flags.strings("to"),
      Delay: flags.string("delay"),
      Severity: parseChoice(flags, "severity", SEVERITIES),
      UIURL: flags.string("ui-url"),
      ...(flags.bool("include-logs") && { IncludeLogs: true }),
    };
    await callNotify(api, "PUT", `/receiver/${encodeURIComponent(name)}`, receiver);
    terminal.print(`Saved ${name}. To try it, run: kvorum notify test ${name}`);
    return 0;
  },
};

export const notifyListCommand: DockerCommand = {
  usage: "notify ls [OPTIONS]",
  writes: false,
  help: "List receivers, without their secrets",
  flags: [JSON_FORMAT_FLAG],
  async execute({ api, flags, terminal }) {
    const { Receivers } = await callNotify<NotificationStatus>(api, "GET", "");
    const rows = Receivers.map(
      ({ Name, Type, Origin, To, Delay, Severity, Pending, Error: error }) => [
        Name,
        Type,
        To.length === 0 ? Origin : To.join(", "),
        Delay,
        Type === "heartbeat" ? "" : Severity,
        `${Pending}`,
        error,
      ],
    );
    const header = ["NAME", "TYPE", "DESTINATION", "DELAY", "SEVERITY", "PENDING", "ERROR"];
    if (wantsJson(flags)) terminal.print(JSON.stringify(Receivers));
    else terminal.write(formatDockerTable([header, ...rows]));
    return 0;
  },
};

export const notifyRemoveCommand: DockerCommand = {
  usage: "notify rm NAME [NAME...]",
  writes: true,
  help: "Remove receivers",
  flags: [],
  async execute({ args, api, terminal }) {
    for (const name of args) {
      await callNotify(api, "DELETE", `/receiver/${encodeURIComponent(name)}`);
      terminal.print(name);
    }
    return 0;
  },
};

export const notifyTestCommand: DockerCommand = {
  usage: "notify test NAME",
  writes: true,
  help: `Send a test message from the leader, and print the receiver's response

Exits with 1 unless the receiver has accepted the message.`,
  flags: [],
  async execute({ args: [name = ""], api, terminal }) {
    const path = `/test/${encodeURIComponent(name)}`;
    const { Delivered, Response } = await callNotify<DeliveryResult>(api, "POST", path);
    if (Delivered) terminal.print(`Delivered: ${Response}`);
    else terminal.error(`Not delivered: ${Response}\nCorrect it with: kvorum notify set ${name}`);
    return Delivered ? 0 : 1;
  },
};

export const notifySilenceCommand: DockerCommand = {
  usage: "notify silence [OPTIONS] MATCH",
  writes: true,
  help: `Hold back notifications for a time

MATCH is the name of a service, Compose project, stack, namespace, node, volume or consumer, a problem
ID such as service/web/failing, leading parts of an ID such as node, or all. A problem that outlasts
the silence is sent when it ends.`,
  flags: [
    { name: "comment", kind: "string", mayBeEmpty: true, help: "The reason, for other operators" },
    { name: "for", kind: "string", value: "duration", help: "How long it lasts (default 1h)" },
  ],
  async execute({ args: [match = ""], api, flags, terminal }) {
    const body = { Duration: flags.string("for", "1h"), Comment: flags.string("comment") };
    const path = `/silence/${encodeURIComponent(match)}`;
    const { Until, Unmatched } = await callNotify<SilenceStatus>(api, "PUT", path, body);
    terminal.print(`Silenced ${match} until ${formatTime(Until)}`);
    if (Unmatched === true)
      terminal.error(
        `Warning: no problem, service, node, volume or application matches ${JSON.stringify(match)} now. If it is mistyped, run: kvorum notify unsilence ${match}`,
      );
    return 0;
  },
};

export const notifySilencesCommand: DockerCommand = {
  usage: "notify silences [OPTIONS]",
  writes: false,
  help: "List the active silences",
  flags: [JSON_FORMAT_FLAG],
  async execute({ api, flags, terminal }) {
    const { Silences } = await callNotify<NotificationStatus>(api, "GET", "");
    const rows = Silences.map(({ Match, Until, Comment }) => [Match, formatTime(Until), Comment]);
    if (wantsJson(flags)) terminal.print(JSON.stringify(Silences));
    else terminal.write(formatDockerTable([["MATCH", "UNTIL", "COMMENT"], ...rows]));
    return 0;
  },
};

export const notifyUnsilenceCommand: DockerCommand = {
  usage: "notify unsilence MATCH",
  writes: true,
  help: "End a silence",
  flags: [],
  async execute({ args: [match = ""], api, terminal }) {
    await callNotify(api, "DELETE", `/silence/${encodeURIComponent(match)}`);
    terminal.print(match);
    return 0;
  },
};

/** Calls a route below `/v1/notify`, and returns its JSON. */
async function callNotify<T>(
  { client, isAgentApi }: EngineApiClient,
  method: "GET" | "PUT" | "POST" | "DELETE",
  path: string,
  json?: object,
): Promise<T> {
  if (!isAgentApi) throw new FlagError("notify needs the agent's HTTP API; omit --engine-api");
  const answer = await client.call(
    method,
    `/v1/notify${path}`,
    json && { body: JSON.stringify(json) },
  );
  if (answer.status !== 200)
    throw new EngineResponseError(answer.status, describeErrorResponse(answer));
  return JSON.parse(answer.body.toString());
}

/** Returns a flag's value, which must be one of `choices`. The first is the default. */
function parseChoice<T extends string>(flags: FlagSet, name: string, choices: readonly T[]): T {
  const text = flags.string(name, choices[0]);
  const choice = choices.find((each) => each === text);
  if (choice === undefined) throw new FlagError(`--${name} must be one of: ${choices.join(", ")}`);
  return choice;
}

function formatTime(unixMs: number): string {
  return formatGoJsonTime(Math.floor(unixMs / 1_000) * 1_000);
}
