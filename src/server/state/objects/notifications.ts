import {
  expectObject,
  finiteNumberSchema,
  type Schema,
  validateListedFields,
} from "../../../lib/util/schema.ts";
import type { NoticeRow, NotificationRows, ReceiverRow, SilenceRow } from "../../../model/index.ts";
import type { ObjectTable } from "./table.ts";

/** The log version that introduced notifications. */
export const NOTIFICATION_LOG_VERSION = 5;

const anyObject = expectObject as Schema<never>;

export const NOTIFICATION_TABLES: {
  readonly [T in keyof NotificationRows]: ObjectTable<NotificationRows[T]>;
} = {
  receivers: {
    since: NOTIFICATION_LOG_VERSION,
    schema: validateListedFields<ReceiverRow>({ spec: anyObject }),
  },
  silences: {
    since: NOTIFICATION_LOG_VERSION,
    schema: validateListedFields<SilenceRow>({ durationMs: finiteNumberSchema }),
  },
  notices: {
    since: NOTIFICATION_LOG_VERSION,
    schema: validateListedFields<NoticeRow>({ problem: anyObject }),
  },
};
