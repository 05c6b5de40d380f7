import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { getProblemId, type NotifiedProblem, quote, toProblemText } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { CourierPool } from "./couriers.ts";
import { ELECTION_GRACE_MS, QUORUM_CHECK_INTERVAL_MS, SERVER_PROBE_TIMEOUT_MS } from "./limits.ts";
import type { Notice } from "./planner.ts";
import type { MessageSender } from "./sender.ts";
import { type Sighting, toNotifiedProblem } from "./sightings.ts";
import { listActiveSilences } from "./store.ts";

const NOTICE_FILE = "quorum-notices.json";

/**
 * Reports that this server has no leader, and later that it has one again. Without a quorum nothing
 * can be written to the store, so the receivers come from this server's copy, and the notices are
 * kept in a file. Of the servers that can reach each other, only the one with the lowest ID reports.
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
    // A receiver has at most one notice here, so there is one change.
    writeNotices: (receiver, [change]) =>
      file.set(
        receiver,
        change === undefined || change.phase === "deleted"
          ? undefined
          : { phase: change.phase, problem: change.problem },
      ),
    recordFailure: async () => undefined,
    send: ({ spec }, notices) => sender.send(spec, notices, signal),
  });
  let lostAt: number | undefined;
  while (!signal.aborted) {
    lostAt = context.leadership.view.leader === undefined ? (lostAt ?? clock.now()) : undefined;
    const sightings: Sighting[] = [];
    if (lostAt !== undefined) {
      const lostMs = clock.now() - lostAt;
      const problem = describeQuorumLoss(context, Math.round(clock.wall() - lostMs));
      const isActive = lostMs >= ELECTION_GRACE_MS && (await isReporter(context, signal));
      sightings.push({ problem, isActive });
    }
    if (signal.aborted) return;
    const receivers = context.state.notifications
      .listReceivers()
      .filter(({ spec }) => spec.type !== "heartbeat");
    const silences = listActiveSilences(context);
    couriers.advance(receivers, { now: clock.now(), wall: clock.wall(), sightings, silences });
    await sleepUnlessAborted(clock, QUORUM_CHECK_INTERVAL_MS, signal);
  }
}

function describeQuorumLoss({ settings, raft }: ServerContext, Since: number): NotifiedProblem {
  const voters = raft.status().configuration.servers.filter(({ suffrage }) => suffrage === "voter");
  const names = voters.map(({ name }) => name).join(", ");
  const text =
    `Server ${settings.nodeName} cannot reach a leader. The cluster accepts no writes and ` +
    `replaces no tasks unless a majority of these servers can reach each other: ${names}`;
  const problem = {
    Code: "no-leader",
    Severity: "critical",
    Service: "",
    Node: "",
    Count: 1,
    ...toProblemText(quote(text)),
  } as const;
  return toNotifiedProblem({ ...problem, ID: getProblemId(problem), Since });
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
 * which it was restarted. A disk error is only logged, because it must not hold back a message.
 */
class NoticeFile {
  readonly #context: ServerContext;
  readonly #path: string | undefined;
  #notices = new Map<string, Notice>();
  #saved: Promise<void> = Promise.resolve();

  constructor(context: ServerContext, directory: string) {
    this.#context = context;
    this.#path = directory === "" ? undefined : `${directory}/${NOTICE_FILE}`;
  }

  load(): Promise<void> {
    return this.#access(async (path) => {
      const content = await this.#context.platform.files.read(path);
      if (content !== undefined) this.#notices = new Map(JSON.parse(content.toString()));
    });
  }

  list(receiver: string): readonly Notice[] {
    const notice = this.#notices.get(receiver);
    return notice === undefined ? [] : [notice];
  }

  set(receiver: string, notice: Notice | undefined): Promise<void> {
    const { files } = this.#context.platform;
    if (notice === undefined) this.#notices.delete(receiver);
    else this.#notices.set(receiver, notice);
    this.#saved = this.#saved.then(() =>
      this.#access((path) =>
        this.#notices.size === 0
          ? files.remove(path)
          : files.replace(path, Buffer.from(JSON.stringify([...this.#notices]))),
      ),
    );
    return this.#saved;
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
