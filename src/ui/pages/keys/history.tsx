import { ActionForm, RunButton, useAction } from "../../changes/action.tsx";
import { ErrorMessage } from "../../components.tsx";
import { CutNotice, useLimit } from "../../cut-list.tsx";
import { useFetched } from "../../live.ts";
import { IfWritable } from "../../permissions.tsx";
import { buildServiceHref } from "../../router.ts";
import { decodeBase64 } from "../../rules.ts";
import { t } from "../../text.ts";
import { type Entry, fetchEntry, writeKey } from "./entry.ts";
import { encodeKey } from "./paths.tsx";
import { ValueDiff } from "./value-diff.tsx";
import { VersionDetails } from "./version-details.tsx";
import { describeWrite, MessageField, type WriteStamp } from "./writer.tsx";

interface Version extends WriteStamp {
  readonly Service?: string;
  readonly Action: keyof typeof ACTION_TEXTS;
  readonly Value?: string;
  readonly ValueHidden?: boolean;
  readonly Flags?: string;
  readonly ExpiresAfterMs?: number;
}

const FIRST_SHOWN = 30;
const ACTION_TEXTS = {
  set: "written",
  lock: "locked",
  unlock: "unlocked",
  delete: "deleted",
  "delete-tree": "deleted",
  expire: "keyExpired",
  "session-delete": "deletedWithSession",
  "session-unlock": "unlockedWithSession",
} as const;

interface KeyHistoryProps {
  readonly name: string;
  readonly current: Entry | undefined;
}

/** Lists the key's history. Each earlier value can be restored. */
export function KeyHistory({ name, current }: KeyHistoryProps) {
  const index = current?.ModifyIndex ?? 0;
  const [limit, raiseLimit] = useLimit(FIRST_SHOWN);
  // One more row supplies the earlier value of the oldest change, and another shows a cut.
  const path = `v1/kv-history/versions/${encodeKey(name)}?limit=${limit + 2}`;
  const { value: fetched, error } = useFetched<readonly Version[]>(path, String(index));
  const versions = fetched?.slice(0, limit + 1) ?? [];
  const restore = async (
    { Value = "", Flags = "0", ExpiresAfterMs }: Version,
    message: string,
  ): Promise<void> => {
    // The history is fetched separately, so it may show changes that `current` lacks.
    const shownIndex = Math.max(index, versions[0]?.Index ?? 0);
    const expectedIndex = shownIndex > index ? ((await fetchEntry(name))?.ModifyIndex ?? 0) : index;
    const ExpiresAfter = ExpiresAfterMs ? `${ExpiresAfterMs}ms` : undefined;
    const write = {
      Key: name,
      Flags,
      ExpiresAfter,
      value: decodeBase64(Value),
      expectedIndex,
      message,
    };
    if (expectedIndex > shownIndex || (await writeKey("key-restore", write)) === undefined)
      throw new Error(t("notUndone"));
  };
  const changes = versions
    .slice(1)
    .map((before, at) => ({ before, after: versions[at] ?? before }));
  return (
    <section>
      <h2>{t("history")}</h2>
      {changes.map(({ before, after }) => (
        <VersionDetails
          key={`${before.Index}-${after.Index}`}
          summary={describeChange(before, after)}
        >
          {after.Service === undefined ? null : (
            <p>
              <a href={buildServiceHref(after.Service)}>
                {t("namedService", { name: after.Service })}
              </a>
            </p>
          )}
          {before.ValueHidden || after.ValueHidden ? (
            <p class="empty">{t("pastValueIsHidden")}</p>
          ) : (
            <ValueDiff before={before.Value} after={after.Value} />
          )}
          {before.Value === undefined ? null : (
            <IfWritable rule={["key", name]}>
              <RestoreForm onSubmit={(message) => restore(before, message)} />
            </IfWritable>
          )}
        </VersionDetails>
      ))}
      {fetched === undefined ? (
        <p class="empty">{error || t("loading")}</p>
      ) : fetched.length > versions.length ? (
        <CutNotice remaining="some" onMore={raiseLimit} />
      ) : (
        <p class="empty">
          {changes.length === 0
            ? t("historyIsEmpty")
            : t("changesAfter", { index: String(versions.at(-1)?.Index) })}
        </p>
      )}
    </section>
  );
}

function RestoreForm({ onSubmit }: { readonly onSubmit: (message: string) => Promise<void> }) {
  const action = useAction();
  return (
    <ActionForm
      class="line bottom"
      action={action}
      onSubmit={(getField) => onSubmit(getField("message"))}
    >
      <MessageField />
      <RunButton action={action}>{t("bringBack")}</RunButton>
      <ErrorMessage text={action.error} />
    </ActionForm>
  );
}

function describeChange(before: Version, after: Version) {
  const { Index, Action, Service } = after;
  const isNew = Action === "set" && before.Value === undefined && !before.ValueHidden;
  return describeWrite(
    after,
    t("atIndex", { index: String(Index) }),
    t(isNew ? "created" : ACTION_TEXTS[Action]),
    Service && t("namedService", { name: Service }),
  );
}
