import { ErrorMessage } from "../../components.tsx";
import { useModule } from "../../on-demand.ts";
import type { ResourcePageProps } from "./pages.tsx";

/** Loads these pages on first use, so that a cluster without workloads never downloads them. */
export function ResourcePage(props: ResourcePageProps) {
  const [pages, error] = useModule(() => import("./pages.tsx"));
  return pages === undefined ? <ErrorMessage text={error} /> : <pages.Page {...props} />;
}
