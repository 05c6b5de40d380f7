import { sleepUnlessAborted, waitAtMost } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { type ClusterProblem, getProblemId, type NotifiedProblem } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { findWriteOutage, getLocalEvidence } from "../overview/store-health.ts";
import { CourierPool } from "./couriers.ts";
import {
  ELECTION_GRACE_MS,
  NOTICE_SAVE_TIMEOUT_MS,
  QUORUM_CHECK_INTERVAL_MS,
  SERVER_PROBE_TIMEOUT_MS,
} from "./limits.ts";
import type { Notice, NoticeChange } from "./planner.ts";
import type { MessageSender } from "./sender.ts";
import { type Sighting, toNotifiedProblem } from "./sightings.ts";
import { listActiveSilences } from "./store.ts";

const NOTICE_FILE = "quorum-notices.json";

/**
 * Reports that the store cannot commit, and later that it can again. Nothing can be written to it
 * meanwhile, so the receivers come from this server's copy, and the notices are kept in a file. A
 * leader reports its own stall. Of the servers without a leader that can reach each other, only the
 * one with the lowest ID reports.
 */
export async function reportQuorumLoss(
  context: ServerContext,
  { sender, directory }: { readonly sender: MessageSender; readonly directory: string },
  signal: AbortSignal,
): Promise<void> {
  const { clock } = context.platform;
  const file = new NoticeFile(context, directory);
  await file.load();
  await using couriers = new CourierPool({
    clock,
    logger: context.logger.named("notify"),
    listNotices: (receiver) => file.list(receiver),
    writeNotices: (receiver, changes) => file.write(receiver, changes),
    recordFailure: async () => undefined,
    send: ({ spec }, notices) => sender.send(spec, notices, signal),
  });
  /** The forms that the current outage has taken. None of them ends before the outage does. */
  const forms = new Map<
    string,
    { readonly startedAt: number; readonly problem: NotifiedProblem }
  >();
  const check = async (): Promise<void> => {
    const outage = findWriteOutage(context, getLocalEvidence(context));
    let isDue = false;
    if (outage === undefined) forms.clear();
    else {
      const startedAt = forms.get(outage.Code)?.startedAt ?? clock.now();
      const lastedMs = clock.now() - startedAt;
      const problem = describeOutage(context, outage, Math.round(clock.wall() - lastedMs));
      forms.set(outage.Code, { startedAt, problem });
      isDue =
        outage.Code !== "no-leader" ||
        (lastedMs >= ELECTION_GRACE_MS && (await isReporter(context, signal)));
    }
    const sightings = [...forms].map(
      ([code, { problem }]): Sighting => ({ problem, isActive: isDue && code === outage?.Code }),
    );
    if (signal.aborted) return;
    const receivers = context.state.notifications
      .listReceivers()
      .filter(({ spec }) => spec.type !== "heartbeat");
    const silences = listActiveSilences(context);
    couriers.advance(receivers, { now: clock.now(), wall: clock.wall(), sightings, silences });
  };
  const job = context.platform.jobs.add({ name: "outage notifications", signal });
  while (!signal.aborted) {
    await job.run(check).catch((error: unknown) => {
      crashOnBug(error);
      context.logger.error("Failed to look for an outage; retrying", { error });
    });
    await sleepUnlessAborted(clock, QUORUM_CHECK_INTERVAL_MS, signal);
  }
}

function describeOutage(
  { settings, raft }: ServerContext,
  outage: ClusterProblem,
  Since: number,
): NotifiedProblem {
  const problem = { ...outage, ID: getProblemId(outage), Since };
  if (outage.Code !== "no-leader") return toNotifiedProblem(problem);
  const voters = raft.status().configuration.servers.filter(({ suffrage }) => suffrage === "voter");
  const names = voters.map(({ name }) => name).join(", ");
  const text =
    `Server ${settings.nodeName} cannot reach a leader. The cluster accepts no writes and ` +
    `replaces no tasks unless a majority of these servers can reach each other: ${names}`;
  return toNotifiedProblem({ ...problem, Message: `${text}\n${outage.Message}` });
}

/** Reports whether this server is a member, and no server with a lower ID responds. */
async function isReporter(context: ServerContext, signal: AbortSignal): Promise<boolean> {
  const { raft, rpc, settings, platform } = context;
  const { servers } = raft.status().configuration;
  if (!servers.some(({ id }) => id === settings.id)) return false;
  const responses = servers
    .filter(({ id }) => id < settings.id)
    .map(async ({ id, address }) => {
      const call = Promise.resolve(rpc.call({ id, address }, "Status.Server", {})).then(
        () => true,
        (error: unknown) => void crashOnBug(error),
      );
      return Promise.race([
        call,
        sleepUnlessAborted(platform.clock, SERVER_PROBE_TIMEOUT_MS, signal),
      ]);
    });
  return !(await Promise.all(responses)).includes(true);
}

/**
 * This server's notices, by receiver. The file lets a server report the end of an outage during
 * which it was restarted. A disk that fails or hangs must not hold back a message.
 */
class NoticeFile {
  readonly #context: ServerContext;
  readonly #path: string | undefined;
  #notices: readonly (readonly [receiver: string, notice: Notice])[] = [];
  #isSaveQueued = false;
  #saved: Promise<void> = Promise.resolve();

  constructor(context: ServerContext, directory: string) {
    this.#context = context;
    this.#path = directory === "" ? undefined : `${directory}/${NOTICE_FILE}`;
  }

  load(): Promise<void> {
    return this.#access(async (path) => {
      const content = await this.#context.platform.files.read(path);
      if (content !== undefined) this.#notices = JSON.parse(content.toString());
    });
  }

  list(receiver: string): readonly Notice[] {
    return this.#notices.flatMap(([name, notice]) => (name === receiver ? notice : []));
  }

  async write(receiver: string, changes: readonly NoticeChange[]): Promise<void> {
    for (const { phase, problem } of changes) {
      const others = this.#notices.filter(
        ([name, notice]) => name !== receiver || notice.problem.id !== problem.id,
      );
      this.#notices = phase === "deleted" ? others : [...others, [receiver, { phase, problem }]];
    }
    if (!this.#isSaveQueued) this.#saved = this.#saved.then(() => this.#save());
    this.#isSaveQueued = true;
    await waitAtMost(this.#context.platform.clock, NOTICE_SAVE_TIMEOUT_MS, this.#saved);
  }

  #save(): Promise<void> {
    const { files } = this.#context.platform;
    this.#isSaveQueued = false;
    return this.#access((path) =>
      this.#notices.length === 0
        ? files.remove(path)
        : files.replace(path, Buffer.from(JSON.stringify(this.#notices))),
    );
  }

  async #access(operation: (path: string) => Promise<void>): Promise<void> {
    try {
      if (this.#path !== undefined) await operation(this.#path);
    } catch (error) {
      crashOnBug(error);
      this.#context.logger.warn("Failed to access the record of quorum notifications", {
        path: this.#path,
        error: getErrorMessage(error),
      });
    }
  }
}
