import { PageTitle } from "../components.tsx";
import { buildHref, useRoute } from "../router.ts";
import { t } from "../text.ts";

/** Page for a URL with an unknown path or datacenter. */
export function NotFoundPage() {
  const { datacenter, unknownDatacenter: name } = useRoute();
  return (
    <>
      <PageTitle>{t("pageNotFound")}</PageTitle>
      <p>{name === undefined ? t("noPageAtUrl") : t("unknownDatacenter", { name })}</p>
      <a href={buildHref("")}>{t("goToDatacenter", { name: datacenter })}</a>
    </>
  );
}

/** Page for Consul's intentions URLs. */
export function IntentionsPage() {
  return (
    <>
      <PageTitle>{t("intentions")}</PageTitle>
      <p>{t("intentionsUnsupported")}</p>
      <a href={buildHref("networks")}>{t("networks")}</a>
    </>
  );
}
