import { FrameReader } from "../../lib/docker-client/index.ts";
import type { DockerCall, DockerCommand } from "./command.ts";
import { EngineRefusal } from "./engine-api.ts";
import { numberIn, objectIn, textIn } from "./json.ts";

/** `web.1.2ca6a8ee4a29@node-1`, of the task whose ids stand before a line. */
const WRITER = /^(\S+Z )?com\.docker\.swarm\.node\.id=[^,]*,com\.docker\.swarm\.service\.id=[^,]*,com\.docker\.swarm\.task\.id=(\S*) /;
const ERRORS = 2;
const FAULT = 3;

export const serviceLogs: DockerCommand = {
  usage: "service logs [OPTIONS] SERVICE|TASK",
  help: "Fetch the logs of a service or task",
  flags: [
    { name: "follow", short: "f", kind: "bool", help: "Follow log output" },
    { name: "no-task-ids", kind: "bool", help: "Do not include task IDs in output" },
    { name: "no-trunc", kind: "bool", help: "Do not truncate output" },
    { name: "raw", kind: "bool", help: "Do not neatly format logs" },
    { name: "since", kind: "string", help: 'Show logs since timestamp (e.g. "2013-01-02T13:23:37Z") or relative (e.g. "42m" for 42 minutes)' },
    { name: "tail", short: "n", kind: "string", help: "Number of lines to show from the end of the logs" },
    { name: "timestamps", short: "t", kind: "bool", help: "Show timestamps" },
  ],
  hasRawOutput: true,
  least: 1,
  most: 1,
  async run(call) {
    const { args, api, flags, terminal } = call;
    const [name = ""] = args;
    const query = {
      stdout: 1,
      stderr: 1,
      details: 1,
      follow: Number(flags.bool("follow")),
      timestamps: Number(flags.bool("timestamps")),
      since: flags.string("since"),
      tail: flags.string("tail", "all"),
    };
    const writers = new Writers(call);
    let message = await api.open(`/services/${encodeURIComponent(name)}/logs`, query);
    if (message.statusCode === 404) {
      message.resume();
      message = await api.open(`/tasks/${encodeURIComponent(name)}/logs`, query);
    }
    if (message.statusCode !== 200) {
      message.resume();
      throw new EngineRefusal(message.statusCode ?? 500, message.statusCode === 404 ? `no such task or service: ${name}` : `status ${message.statusCode}`);
    }
    const frames = new FrameReader();
    for await (const piece of message) {
      for (const { stream, payload } of frames.take(piece as Buffer)) {
        const text = payload.toString("utf8");
        if (stream === FAULT) {
          terminal.error(text.trimEnd());
          return 1;
        }
        const line = await writers.shown(text);
        if (stream === ERRORS) terminal.error(line.replace(/\n$/, ""));
        else terminal.write(line);
      }
    }
    return 0;
  },
};

/** Puts names in place of the ids that stand before lines. */
class Writers {
  readonly #call: DockerCall;
  readonly #names = new Map<string, string>();

  constructor(call: DockerCall) {
    this.#call = call;
  }

  async shown(line: string): Promise<string> {
    const found = WRITER.exec(line);
    if (found === null) return line;
    const [all, time = "", taskId = ""] = found;
    const text = line.slice(all.length);
    if (this.#call.flags.bool("raw")) return `${time}${text}`;
    const name = this.#names.get(taskId) ?? (await this.#nameOf(taskId));
    this.#names.set(taskId, name);
    return `${time}${name}    | ${text}`;
  }

  async #nameOf(taskId: string): Promise<string> {
    const { api, flags } = this.#call;
    const task = await api.object(`/tasks/${taskId}`);
    const service = await api.object(`/services/${textIn(task, "ServiceID")}`);
    const node = await api.object(`/nodes/${textIn(task, "NodeID")}`);
    const slot = numberIn(task, "Slot") || textIn(task, "NodeID");
    const id = flags.bool("no-task-ids") ? "" : `.${flags.bool("no-trunc") ? taskId : taskId.slice(0, 12)}`;
    return `${textIn(objectIn(service, "Spec"), "Name")}.${slot}${id}@${textIn(objectIn(node, "Description"), "Hostname")}`;
  }
}
