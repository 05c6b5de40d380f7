import type { ServiceKeys } from "../../../model/workload/index.ts";
import { t } from "../../text.ts";
import { buildFolderHref, buildKeyHref } from "../keys/paths.tsx";
import { LockHolder } from "../lock-holder.tsx";

/** Returns the rows of a service's summary that link to its key prefixes and its locks. */
export function listKeyRows(keys: ServiceKeys | undefined) {
  if (keys === undefined) return [];
  const { Read, Write, Locks } = keys;
  return [
    [t("readsKeys"), Read.length > 0 && <PrefixLinks prefixes={Read} />],
    [t("writesKeys"), Write.length > 0 && <PrefixLinks prefixes={Write} />],
    [t("holdsLocks"), Locks.length > 0 && <LockLinks keys={keys} />],
  ] as const;
}

function PrefixLinks({ prefixes }: { readonly prefixes: readonly string[] }) {
  return (
    <>
      {prefixes.map((prefix) => (
        <div key={prefix}>
          <a href={buildFolderHref(prefix)}>{prefix || "/"}</a>
        </div>
      ))}
    </>
  );
}

function LockLinks({ keys: { Locks, HasMoreLocks } }: { readonly keys: ServiceKeys }) {
  return (
    <>
      {Locks.map(({ Key, Session }) => (
        <div key={`${Key} ${Session}`}>
          <a href={buildKeyHref(Key)}>{Key}</a> ·{" "}
          <LockHolder sessionId={Session} showsService={false} />
        </div>
      ))}
      {HasMoreLocks ? t("moreLocks") : null}
    </>
  );
}
