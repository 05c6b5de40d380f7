import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { getToken, loadDatacenters } from "./api.ts";
import { getConnectionStatus, resetConnectionStatus } from "./live.ts";
import { ACL_SECTIONS, AclResourceList } from "./pages/access.tsx";
import { AclResourceEditorPage } from "./pages/access-item.tsx";
import { ClusterPage } from "./pages/cluster.tsx";
import { ComposePage } from "./pages/compose.tsx";
import { EventsPage } from "./pages/events.tsx";
import { InstancePage } from "./pages/instance.tsx";
import { KvEditorPage } from "./pages/key.tsx";
import { KvBrowserPage } from "./pages/keys.tsx";
import { NodePage, NodesPage } from "./pages/nodes.tsx";
import { IntentionsPage, NotFoundPage } from "./pages/not-found.tsx";
import { NetworksPage, SecretsOrConfigsPage, StacksPage } from "./pages/objects.tsx";
import { OverviewPage } from "./pages/overview/page.tsx";
import { TaskLogsPage } from "./pages/service/logs.tsx";
import { ServicePage } from "./pages/service/page.tsx";
import { ServicesPage } from "./pages/services.tsx";
import { applyTheme, SettingsPage } from "./pages/settings.tsx";
import { DeploymentsPage, TasksPage } from "./pages/tasks.tsx";
import { ACLS_ENABLED, buildHref, handleLinkClick, navigate, useRoute } from "./router.ts";
import { formatElapsed, getLanguage, type MessageKey, t } from "./text.ts";

/**
 * The menu entries. Each has a path, a label, the second key of its `g` keyboard shortcut, and
 * other paths that highlight it.
 */
const MENU: readonly (readonly [
  path: string,
  name: MessageKey,
  letter: string,
  others?: readonly string[],
])[] = [
  ["overview", "overview", "h", [""]],
  ["services", "services", "s"],
  ["nodes", "nodes", "n"],
  ["kv", "keys", "k"],
  ["tasks", "tasks", "t", ["all-tasks", "stacks", "networks", "secrets", "configs", "compose"]],
  ["cluster", "cluster", "c"],
  ["events", "events", "e"],
  ["acls", "access", "a"],
  ["setting", "settings", "o"],
];

function App() {
  const { segments, datacenter } = useRoute();
  const [area = ""] = segments;
  const path = segments.join("/");
  useEffect(() => {
    document.title = `${segments.filter((part) => part !== "").join(" / ") || "overview"} – ${datacenter} – Kvorum`;
    document.querySelector("h1")?.focus({ preventScroll: true });
    resetConnectionStatus();
  }, [path]);
  return (
    <>
      <a class="skip" href="#content">
        {t("toContent")}
      </a>
      <header>
        <a class="brand" href={buildHref("overview")}>
          Kvorum <small>{datacenter}</small>
        </a>
        <ConnectionIndicator />
        <nav class="menu" aria-label={t("pages")}>
          {MENU.map(([to, name, , others = []]) => (
            <a
              key={to}
              href={buildHref(...(to === "acls" ? ["acls", "tokens"] : [to]))}
              aria-current={area === to || others.includes(area) ? "page" : undefined}
            >
              {t(name)}
            </a>
          ))}
        </nav>
      </header>
      <main key={`${path} ${getLanguage()}`} id="content" tabIndex={-1}>
        {ACLS_ENABLED && getToken() === "" && area !== "setting" ? (
          <p class="notice">
            {t("notLoggedIn")} <a href={buildHref("setting")}>{t("logIn")}</a>
          </p>
        ) : null}
        <Page parts={segments} />
      </main>
    </>
  );
}

/** The UI sections that have detail pages, such as `services/NAME`. */
const AREAS_WITH_ITEMS = ["services", "nodes", "kv", "tasks", "acls"];

function Page({ parts: segments }: { readonly parts: readonly string[] }) {
  const [area = "", name = "", tab = "", node = "", id = ""] = segments;
  if (area === "intentions" || (area === "services" && tab === "intentions"))
    return <IntentionsPage />;
  if (name !== "" && !AREAS_WITH_ITEMS.includes(area)) return <NotFoundPage />;
  switch (area) {
    case "nodes":
      return name === "" ? <NodesPage /> : <NodePage name={name} />;
    case "kv": {
      const key = segments.slice(1).join("/");
      return key.endsWith("/edit") ? (
        <KvEditorPage name={key.slice(0, -"/edit".length)} />
      ) : (
        <KvBrowserPage path={key} />
      );
    }
    case "tasks":
      return name === "" ? <DeploymentsPage /> : <ServicePage name={name} />;
    case "all-tasks":
      return <TasksPage />;
    case "stacks":
      return <StacksPage />;
    case "compose":
      return <ComposePage />;
    case "networks":
      return <NetworksPage />;
    case "secrets":
    case "configs":
      return <SecretsOrConfigsPage key={area} kind={area} />;
    case "cluster":
      return <ClusterPage />;
    case "events":
      return <EventsPage />;
    case "acls": {
      const [, , item = ""] = segments;
      const of = ACL_SECTIONS.find((each) => each === (name || "tokens"));
      if (of === undefined) return <NotFoundPage />;
      return item === "" ? (
        <AclResourceList key={of} area={of} />
      ) : (
        <AclResourceEditorPage area={of} id={item} />
      );
    }
    case "setting":
      return <SettingsPage />;
    case "":
    case "overview":
      return <OverviewPage />;
    case "services":
      if (name === "") return <ServicesPage />;
      if (tab === "logs" && id === "") return <TaskLogsPage service={name} />;
      return id === "" ? (
        <ServicePage name={name} />
      ) : (
        <InstancePage name={name} node={node} id={id} />
      );
    default:
      return <NotFoundPage />;
  }
}

/** The data is marked as stale after this long without a response. */
const STALE_AFTER_MS = 16_000;

/** Shows whether the data is live, or how long the agent has been unreachable. */
function ConnectionIndicator() {
  const [now, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  const { at, isLost } = getConnectionStatus();
  const isStale = at > 0 && (isLost || now - at > STALE_AFTER_MS);
  return (
    <span class={`age ${isStale ? "old" : ""}`} role="status">
      {at === 0 ? "" : isStale ? t("notReachedFor", { time: formatElapsed(now - at) }) : t("live")}
    </span>
  );
}

let afterG = false;
/** Handles the navigation shortcuts: `g` followed by a letter. */
function onKey(event: KeyboardEvent): void {
  const isTyping =
    event.target instanceof HTMLInputElement ||
    event.target instanceof HTMLTextAreaElement ||
    event.target instanceof HTMLSelectElement;
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  const to = afterG ? MENU.find(([, , letter]) => letter === event.key)?.[0] : undefined;
  afterG = event.key === "g";
  if (to !== undefined) navigate(buildHref(...(to === "acls" ? ["acls", "tokens"] : [to])));
}

applyTheme();
document.documentElement.lang = getLanguage();
addEventListener("click", handleLinkClick);
addEventListener("keydown", onKey);
await loadDatacenters();
const root = document.getElementById("app");
if (root !== null) render(<App />, root);
