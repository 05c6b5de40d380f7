import { useEffect, useState } from "preact/hooks";
import { fetchJson } from "../api.ts";
import { buildHref } from "../router.ts";
import { t } from "../text.ts";

export interface Session {
  readonly ID: string;
  readonly Name: string;
  readonly Node: string;
  readonly TTL: string;
  readonly Behavior: string;
}

/** Returns a session's name, or a description with the start of its ID if it has none. */
export function describeSession({ ID, Name }: Session): string {
  return Name || t("unnamedSession", { id: ID.slice(0, 8) });
}

/** Shows the name and node of the session that holds a lock. */
export function LockHolder({ sessionId }: { readonly sessionId: string }) {
  const [session, setSession] = useState<Session | "loading" | "unreadable">("loading");
  useEffect(() => {
    fetchJson<readonly Session[] | null>(`v1/session/info/${sessionId}`).then(
      ({ value }) => setSession(value?.[0] ?? "unreadable"),
      () => setSession("unreadable"),
    );
  }, [sessionId]);
  if (session === "loading") return <>{t("loading")}</>;
  if (session === "unreadable") return <>{t("unreadableSession", { id: sessionId })}</>;
  return (
    <a href={buildHref("nodes", session.Node, "lock-sessions")} title={sessionId}>
      {t("sessionOnNode", { name: describeSession(session), node: session.Node })}
    </a>
  );
}
