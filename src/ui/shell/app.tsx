import { useContext, useLayoutEffect, useState } from "preact/hooks";
import { getToken } from "../api.ts";
import { PageTitle } from "../components.tsx";
import { Dialog } from "../dialog.tsx";
import { LOGO_URL } from "../icons.tsx";
import { LeaderlessContext } from "../live.ts";
import { LoginForm } from "../login.tsx";
import { ACLS_ENABLED, useRoute } from "../router.ts";
import { SiteContext, useSiteQuery } from "../site.ts";
import { getLanguage, t } from "../text.ts";
import { FreshnessBanner, useOutage } from "./freshness.tsx";
import { DraftNotices, OrphanedErrorNotice } from "./notices.tsx";
import { Page } from "./page.tsx";
import { Sidebar } from "./sidebar.tsx";

export function App() {
  const { segments, datacenter } = useRoute();
  const path = segments.join("/");
  useLayoutEffect(() => {
    document.title = `${segments.filter((part) => part !== "").join(" / ") || "overview"} – ${datacenter} – Kvorum`;
    document.querySelector("h1")?.focus({ preventScroll: true });
  }, [path]);
  // The key discards everything that was loaded with another token.
  return <Frame key={getToken()} segments={segments} />;
}

function Frame({ segments }: { readonly segments: readonly string[] }) {
  const site = useSiteQuery();
  return (
    <SiteContext.Provider value={site}>
      <LeaderlessContext.Provider value={site.value?.Quorum.Leader === ""}>
        <a class="skip" href="#content">
          {t("toContent")}
        </a>
        <Sidebar hasWorkloads={site.value?.Orchestrated === true} />
        <Content segments={segments} />
      </LeaderlessContext.Provider>
    </SiteContext.Provider>
  );
}

/** Shows the page, or the login form to a caller who may see nothing. */
function Content({ segments }: { readonly segments: readonly string[] }) {
  const site = useContext(SiteContext);
  const isStale = useOutage() !== undefined;
  const [skipsLogin, setSkipsLogin] = useState(false);
  const isAnonymous = ACLS_ENABLED && getToken() === "";
  const isSettings = segments[0] === "setting";
  // Every cluster has a node. The overview responds with 403 only if the token is unknown.
  const hasEnded = site.status === 403 && getToken() !== "";
  const seesNothing = site.status === 403 || (isAnonymous && site.value?.Totals.Nodes === 0);
  const isUndecided = isAnonymous && site.value === undefined && site.error === "";
  return (
    <main id="content" class={isStale ? "stale" : undefined} tabIndex={-1}>
      <FreshnessBanner />
      <OrphanedErrorNotice />
      {isUndecided ? null : seesNothing && (hasEnded || !skipsLogin) && !isSettings ? (
        <LoginPage hasEnded={hasEnded} onSkip={() => setSkipsLogin(true)} />
      ) : (
        <>
          {isAnonymous && !isSettings ? <AnonymousNotice /> : null}
          <DraftNotices key={location.pathname} />
          <Page key={`${location.pathname} ${getLanguage()}`} segments={segments} />
        </>
      )}
    </main>
  );
}

/** Takes the place of a page without changing the URL, so the page appears after the login. */
function LoginPage({
  hasEnded,
  onSkip,
}: {
  readonly hasEnded: boolean;
  readonly onSkip: () => void;
}) {
  return (
    <div class="card login">
      <img src={LOGO_URL} alt="" width={40} height={40} />
      <PageTitle>{t("logInToKvorum")}</PageTitle>
      {hasEnded ? <p class="notice">{t("tokenHasEnded")}</p> : null}
      <LoginForm />
      {hasEnded ? null : (
        <button type="button" class="link" onClick={onSkip}>
          {t("continueWithoutToken")}
        </button>
      )}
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
