import { goJsonTime } from "../../../lib/platform/index.ts";
import { passBugs, unreachable } from "../../../lib/util/assert.ts";
import { byteStringToBase64, byteStringToUtf8, utf8ToByteString } from "../../../lib/util/byte-string.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { HAPPENINGS, type Happening, type JournalEvent, type JournalPage, type RequestOf } from "../../../model/index.ts";
import { bytesAnswer, jsonAnswer, type Live } from "../answer.ts";
import type { Call } from "../call.ts";
import { badRequest } from "../errors.ts";
import { JOURNAL_BEAT_MS, JOURNAL_EVENTS, JOURNAL_EVENTS_MAX, JOURNAL_FOLLOW_EVENTS } from "../limits.ts";
import { formatEndEvent, SLOW_CLIENT_EVENT } from "../live-response.ts";
import { parseUint } from "../numbers.ts";
import { writeOptions } from "../reads.ts";
import { asked, NO_BODY, type Route, type RouteContext } from "../route.ts";

type Asked = RequestOf<"Journal.Read">;

/** Kvorum's own: what a server has seen happen lately, as a list or as server-sent events. */
export const journalRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/agent/journal",
    about: "List what has happened lately: elections, members, checks, deployments, writes to keys; as this server, or one that this client asks, has seen it",
    parameters: [
      asked("follow", "presence", "Keep the answer open and send events as they come (text/event-stream)"),
      asked("kind", "text", `Only these, separated by commas: ${HAPPENINGS.join(", ")}`),
      asked("key", "text", "Only writes to keys that begin so"),
      asked("values", "presence", "Only writes to exactly `key`, with what it held before and after"),
      asked("after", "text", "Only events after the one with this ID; a `Last-Event-ID` header does the same"),
      asked(
        "limit",
        "integer",
        `At most so many, the newest; ${JOURNAL_EVENTS} when left out, ${JOURNAL_EVENTS_MAX} at most. With \`follow\` it limits only the initial history`,
      ),
      asked("token", "text", "Shows what this token may read"),
    ],
    body: NO_BODY,
    answers: { 200: "A list of ID, Time, Kind and what belongs to the kind, the oldest first", 400: "A parameter is at fault" },
    async handle(call, context) {
      const request = requestOf(call, context);
      const follows = call.query.has("follow") || call.header("accept").includes("text/event-stream");
      const resumes = follows && (request.journal !== "" || request.after > 0);
      const first = await context.backend.call("Journal.Read", resumes ? { ...request, limit: JOURNAL_FOLLOW_EVENTS } : request);
      if (!follows) return jsonAnswer(writeJson(first.events.map((event) => shown(event, first.journal))));
      return bytesAnswer("text/event-stream; charset=utf-8", stream(context, request, first), ["Cache-Control", "no-store", "X-Accel-Buffering", "no"]);
    },
  },
];

function requestOf(call: Call, context: RouteContext): Asked {
  const { query } = call;
  const kinds = query.get("kind") === "" ? [] : query.get("kind").split(",").map(kindOf);
  const position = /^(?:(\w+)\.)?(\d{0,15})$/.exec(query.get("after") || call.header("last-event-id"));
  if (position === null) throw badRequest("Invalid after or Last-Event-ID: expected the ID of an event");
  const [, journal = "", after = "0"] = position;
  const limit = query.has("limit") ? parseUint(query.get("limit")) : BigInt(JOURNAL_EVENTS);
  if (typeof limit === "string") throw badRequest(`Invalid limit: ${limit}`);
  const values = query.has("values");
  if (values && query.get("key") === "") throw badRequest("values needs a key");
  return {
    journal,
    after: Number(after),
    limit: limit > BigInt(JOURNAL_EVENTS_MAX) ? JOURNAL_EVENTS_MAX : Number(limit),
    kinds,
    key: query.has("key") ? utf8ToByteString(query.get("key")) : undefined,
    values,
    waitMs: 0,
    options: writeOptions(call, context),
  };
}

function kindOf(word: string): Happening["kind"] {
  const kind = HAPPENINGS.find((each) => each === word.trim().toLowerCase());
  if (kind === undefined) throw badRequest(`Unknown kind "${word.trim()}": it is one of ${HAPPENINGS.join(", ")}`);
  return kind;
}

/** Begins with what there is already, then sends what comes. A comment every few seconds shows that the connection lives. */
function stream(context: RouteContext, request: Asked, first: JournalPage): Live {
  return {
    listen(sink) {
      let isOpen = true;
      const follow = async (): Promise<void> => {
        for (let page = first; isOpen; ) {
          if (!sink.write(textOf(page))) return sink.end(SLOW_CLIENT_EVENT);
          await new Promise<void>((resolve) => sink.afterEncoding(resolve));
          const next = { journal: page.journal, after: page.last, limit: JOURNAL_FOLLOW_EVENTS, waitMs: JOURNAL_BEAT_MS };
          page = await context.backend.call("Journal.Read", { ...request, ...next });
        }
      };
      follow().catch((error: unknown) => {
        passBugs(error);
        sink.end(formatEndEvent(messageOf(error)));
      });
      return {
        [Symbol.dispose]: () => {
          isOpen = false;
        },
      };
    },
  };
}

/** `gap`: what came between is no longer known. */
function textOf({ journal, server, hasGap, events, last }: JournalPage): string {
  const gap = hasGap ? `event: gap\ndata: ${writeJson({ Server: server })}\n\n` : "";
  const told = events.map((event) => `id: ${journal}.${event.id}\nevent: ${event.what.kind}\ndata: ${writeJson(shown(event, journal))}\n\n`);
  return `${gap}${told.join("")}: ${journal}.${last}\n\n`;
}

function shown({ id, at, what }: JournalEvent, journal: string): JsonValue {
  return { ID: `${journal}.${id}`, Time: goJsonTime(at), Kind: what.kind, ...factsOf(what) };
}

function factsOf(what: Happening): Readonly<Record<string, JsonValue>> {
  switch (what.kind) {
    case "leader":
      return { Term: what.term, Leader: what.leader };
    case "election":
      return { Term: what.term, Candidate: what.candidate };
    case "member":
      return { Node: what.node, Change: what.change };
    case "suspicion":
      return { Node: what.node, Accusers: [...what.accusers] };
    case "check":
      return {
        Node: what.node,
        CheckID: what.check,
        Name: what.name,
        Service: what.service,
        Status: what.status,
        Before: what.before,
        Output: what.output,
      };
    case "deployment":
      return { Service: what.service, Change: what.change, Message: what.message };
    case "key": {
      const value = what.value === undefined ? {} : { Value: byteStringToBase64(what.value) };
      const before = what.before === undefined ? {} : { ValueBefore: byteStringToBase64(what.before) };
      return { Key: byteStringToUtf8(what.key), Change: what.change, Index: what.index, ...value, ...before };
    }
    case "restore":
      return {};
    default:
      return unreachable(what);
  }
}
