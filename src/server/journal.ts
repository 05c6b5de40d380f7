import { unreachable } from "../lib/util/assert.ts";
import type { Happening, JournalPage, RequestOf } from "../model/index.ts";
import type { ServerContext } from "./context.ts";
import { Journal } from "./event-log/index.ts";
import { journalPauseMs, maxJournalWaitMs } from "./limits.ts";
import type { ServerOptions } from "./ports.ts";

/** An empty journal of this start of the server. */
export function newJournal({ settings, platform: { clock } }: Pick<ServerOptions, "settings" | "platform">): Journal {
  return new Journal({ id: Math.round(clock.wall()).toString(36), server: settings.nodeName, wall: () => Math.round(clock.wall()) });
}

/** Notes what raft, the pool and the state tell, from now on. What the log holds already is applied first and is no news. */
export function keepJournal({ raft, journal, settings }: ServerContext, { hub, members }: Pick<ServerOptions, "hub" | "members">): Disposable {
  const heldBefore = raft.status().lastLogIndex;
  let isNews = heldBefore === 0;
  let known = { name: "", term: 0 };
  const subscriptions = [
    raft.onLeadership(({ role, term, leader: now }) => {
      if (role === "candidate") journal.note({ kind: "election", term, candidate: settings.nodeName });
      const name = raft.status().configuration.servers.find(({ id }) => id === now?.id)?.name ?? now?.id ?? "";
      if (name === known.name && (name === "" || term === known.term)) return;
      known = { name, term };
      journal.note({ kind: "leader", term, leader: name });
    }),
    members?.onNews?.((news) => journal.note(news)),
    hub.onEvents((events) => {
      isNews ||= raft.status().appliedIndex >= heldBefore;
      for (const event of events) {
        if (event.kind === "restored") journal.note({ kind: "restore" });
        else if (event.kind === "happened" && isNews) journal.note(settings.journalValues === false ? withoutValues(event.what) : event.what);
      }
    }),
  ];
  return {
    [Symbol.dispose]: () => {
      for (const subscription of subscriptions) subscription?.[Symbol.dispose]();
    },
  };
}

function withoutValues(what: Happening): Happening {
  return what.kind === "key" ? { ...what, value: undefined, before: undefined } : what;
}

/** What the token may see of the journal. Waits for news where there is none, and then a moment longer, so that a busy store makes no busy reader. */
export async function readJournal({ journal, access, platform: { clock } }: ServerContext, request: RequestOf<"Journal.Read">): Promise<JournalPage> {
  // An event reveals the name of its key, unless the request already names exactly that key.
  const keyAccess = (what: Happening): "read" | "list" => (access.settings.needsKeyList && what.kind === "key" && what.key !== request.key ? "list" : "read");
  const asked = { ...request, key: request.key };
  const until = clock.now() + Math.min(request.waitMs, maxJournalWaitMs);
  for (;;) {
    // Resolved again after each wait, in case the token was deleted or changed meanwhile.
    const may = access.settings.enabled ? access.tokens.authorizer(request.options.token) : undefined;
    const isVisible = (what: Happening): boolean => may === undefined || seesHappening(may, what, keyAccess(what));
    const page = journal.read(asked, isVisible);
    const leftMs = until - clock.now();
    if (page.events.length > 0 || page.hasGap || leftMs <= 0) return page;
    await next(journal, clock, leftMs);
    await new Promise<void>((resolve) => void clock.after(Math.min(journalPauseMs, leftMs), resolve));
  }
}

function next(journal: Journal, clock: ServerContext["platform"]["clock"], withinMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.after(withinMs, () => {
      news[Symbol.dispose]();
      resolve();
    });
    const news = journal.onNext(() => {
      timer[Symbol.dispose]();
      resolve();
    });
  });
}

type Authorizer = ReturnType<ServerContext["access"]["tokens"]["authorizer"]>;

/** The rights that the same facts want where they are read otherwise. */
export function seesHappening(may: Authorizer, what: Happening, keyAccess: "read" | "list" = "read"): boolean {
  switch (what.kind) {
    case "key":
      return may.allows("key", what.key, keyAccess);
    case "check":
      return may.allows("node", what.node, "read") && (what.service === "" || may.allows("service", what.service, "read"));
    case "member":
      return may.allows("node", what.node, "read");
    case "suspicion":
      return [what.node, ...what.accusers].every((name) => may.allows("node", name, "read"));
    case "leader":
    case "election":
    case "deployment":
    case "restore":
      return may.allowsWhole("operator", "read");
    default:
      return unreachable(what);
  }
}
