import { PageTitle } from "../components.tsx";
import { t } from "../text.ts";

export function ComposePage() {
  return <PageTitle>{t("deployCompose")}</PageTitle>;
}
