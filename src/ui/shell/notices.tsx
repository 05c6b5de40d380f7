// The notices that outlast a page: failures of its actions, and its unsaved edits.
import { orphanedError } from "../changes/action.tsx";
import { drafts, listEditedPaths } from "../changes/drafts.ts";
import { parseRoute } from "../router.ts";
import { setEntry, useStore } from "../store.ts";
import { t } from "../text.ts";

export function OrphanedErrorNotice() {
  const error = useStore(orphanedError);
  if (error === "") return null;
  return (
    <div class="notice">
      <span role="alert">{error}</span>{" "}
      <button type="button" class="link" onClick={() => orphanedError.set("")}>
        {t("dismiss")}
      </button>
    </div>
  );
}

/** Links to the other pages that have unsaved edits. */
export function DraftNotices() {
  useStore(drafts);
  return listEditedPaths()
    .filter((path) => path !== location.pathname)
    .map((path) => (
      <p key={path} class="notice">
        {t("draftIsKept")}{" "}
        <a href={path}>{parseRoute({ pathname: path, search: "" }).segments.join("/")}</a>{" "}
        <button type="button" class="link" onClick={() => setEntry(drafts, path, undefined)}>
          {t("discardDraft")}
        </button>
      </p>
    ));
}
