import {
  expectObject,
  finiteNumberSchema,
  type Schema,
  validateListedFields,
} from "../../../lib/util/schema.ts";
import type { NoticeRow, NotificationRows, ReceiverRow, SilenceRow } from "../../../model/index.ts";
import type { ObjectTable } from "./table.ts";

const anyObject = expectObject as Schema<never>;

export const NOTIFICATION_TABLES: {
  readonly [T in keyof NotificationRows]: ObjectTable<NotificationRows[T]>;
} = {
  receivers: {
    since: 5,
    schema: validateListedFields<ReceiverRow>({ spec: anyObject }),
  },
  silences: {
    since: 5,
    schema: validateListedFields<SilenceRow>({ durationMs: finiteNumberSchema }),
  },
  notices: {
    since: 5,
    schema: validateListedFields<NoticeRow>({ problem: anyObject }),
  },
};
