import { useLayoutEffect, useState } from "preact/hooks";
import { getToken } from "../api.ts";
import { PageTitle } from "../components.tsx";
import { Dialog } from "../dialog.tsx";
import { LOGO_URL } from "../icons.tsx";
import { resetConnectionStatus } from "../live.ts";
import { LoginForm } from "../login.tsx";
import { ACL_SECTIONS, AclResourceList } from "../pages/access.tsx";
import { AclResourceEditorPage } from "../pages/access-item.tsx";
import { ApplicationsPage } from "../pages/application/list.tsx";
import { ApplicationPage } from "../pages/application/page.tsx";
import { ClusterPage } from "../pages/cluster.tsx";
import { EventsPage } from "../pages/events.tsx";
import { InstancePage } from "../pages/instance.tsx";
import { KvEditorPage } from "../pages/key.tsx";
import { KvBrowserPage } from "../pages/keys.tsx";
import { NodePage, NodesPage } from "../pages/nodes.tsx";
import { IntentionsPage, NotFoundPage } from "../pages/not-found.tsx";
import { NotificationsPage } from "../pages/notifications.tsx";
import { OverviewPage } from "../pages/overview/page.tsx";
import { RESOURCE_AREAS, ResourcePage } from "../pages/resources/on-demand.tsx";
import { ServicePage } from "../pages/service/page.tsx";
import { ServicesPage } from "../pages/services.tsx";
import { SettingsPage } from "../pages/settings.tsx";
import { TasksPage } from "../pages/tasks.tsx";
import { ACLS_ENABLED, useRoute } from "../router.ts";
import { SiteContext, useSiteQuery } from "../site.ts";
import { getLanguage, t } from "../text.ts";
import { Sidebar } from "./sidebar.tsx";

/** The UI sections that have detail pages, such as `services/NAME`. */
const AREAS_WITH_ITEMS = ["applications", "services", "nodes", "kv", "tasks", "acls"];

export function App() {
  const { segments, datacenter } = useRoute();
  const path = segments.join("/");
  useLayoutEffect(() => {
    document.title = `${segments.filter((part) => part !== "").join(" / ") || "overview"} – ${datacenter} – Kvorum`;
    document.querySelector("h1")?.focus({ preventScroll: true });
    resetConnectionStatus();
  }, [path]);
  // The key discards everything that was loaded with another token.
  return <Frame key={getToken()} segments={segments} />;
}

/** Shows the menu and the page, or the login form to a caller who may see nothing. */
function Frame({ segments }: { readonly segments: readonly string[] }) {
  const site = useSiteQuery();
  const [skipsLogin, setSkipsLogin] = useState(false);
  const isAnonymous = ACLS_ENABLED && getToken() === "";
  const isSettings = segments[0] === "setting";
  // Every cluster has a node. The overview responds with 403 only if the token is unknown.
  const seesNothing = site.status === 403 || (isAnonymous && site.value?.Totals.Nodes === 0);
  const isUndecided = isAnonymous && site.value === undefined && site.error === "";
  return (
    <SiteContext.Provider value={site}>
      <a class="skip" href="#content">
        {t("toContent")}
      </a>
      <Sidebar hasWorkloads={site.value?.Orchestrated === true} />
      <main key={`${segments.join("/")} ${getLanguage()}`} id="content" tabIndex={-1}>
        {isUndecided ? null : seesNothing && !skipsLogin && !isSettings ? (
          <LoginPage onSkip={() => setSkipsLogin(true)} />
        ) : (
          <>
            {isAnonymous && !isSettings ? <AnonymousNotice /> : null}
            <Page parts={segments} />
          </>
        )}
      </main>
    </SiteContext.Provider>
  );
}

/** Takes the place of a page without changing the URL, so the page appears after the login. */
function LoginPage({ onSkip }: { readonly onSkip: () => void }) {
  return (
    <div class="card login">
      <img src={LOGO_URL} alt="" width={40} height={40} />
      <PageTitle>{t("logInToKvorum")}</PageTitle>
      <LoginForm />
      <button type="button" class="link" onClick={onSkip}>
        {t("continueWithoutToken")}
      </button>
    </div>
  );
}

function AnonymousNotice() {
  const [isOpen, setOpen] = useState(false);
  return (
    <div class="notice">
      {t("notLoggedIn")}{" "}
      <button type="button" class="link" onClick={() => setOpen(true)}>
        {t("logIn")}
      </button>
      {isOpen ? (
        <Dialog label={t("logInToKvorum")} onClose={() => setOpen(false)}>
          <LoginForm />
        </Dialog>
      ) : null}
    </div>
  );
}

/** Selects the page for the path segments that follow the datacenter. */
function Page({ parts: segments }: { readonly parts: readonly string[] }) {
  const [area = "", name = "", tab = "", node = "", id = ""] = segments;
  if (area === "intentions" || (area === "services" && tab === "intentions"))
    return <IntentionsPage />;
  if (RESOURCE_AREAS.includes(area)) return <ResourcePage segments={segments} />;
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
      return name === "" ? <ServicesPage /> : <ServicePage name={name} />;
    case "all-tasks":
      return <TasksPage />;
    case "applications":
    case "stacks":
      return name === "" ? <ApplicationsPage /> : <ApplicationPage segments={segments.slice(1)} />;
    case "cluster":
      return <ClusterPage />;
    case "notifications":
      return <NotificationsPage />;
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
      return id === "" ? (
        <ServicePage name={name} />
      ) : (
        <InstancePage name={name} node={node} id={id} />
      );
    default:
      return <NotFoundPage />;
  }
}
