import type { NoticeRow, ReceiverRow, SilenceRow } from "../../../model/index.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";

/** Reads receivers, silences and notices. The leader limits the number of each. */
export class NotificationReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  listReceivers(watch?: WatchSet): readonly ReceiverRow[] {
    watchTopics(this.#source, watch, WATCH_TOPICS.objects("receivers"));
    return this.#source.tables.objects.rows.receivers.valuesUnder("");
  }

  findReceiver(name: string): ReceiverRow | undefined {
    return this.#source.tables.objects.rows.receivers.get(name);
  }

  /** Returns all silences, including expired ones. */
  listSilences(): readonly SilenceRow[] {
    return this.#source.tables.objects.rows.silences.valuesUnder("");
  }

  listNotices(receiver: string): readonly NoticeRow[] {
    return this.#source.tables.objects.rows.notices.valuesUnder(`${receiver}/`);
  }
}
