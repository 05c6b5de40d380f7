import { ErrorMessage } from "../../components.tsx";
import { useModule } from "../../on-demand.ts";

/** The first path segments whose pages `ResourcePage` shows. */
export const RESOURCE_AREAS = [
  "compose",
  "volumes",
  "routes",
  "secrets",
  "configs",
  "networks",
  "kubernetes",
];

/** Loads these pages on first use, so that a cluster without workloads never downloads them. */
export function ResourcePage({ segments }: { readonly segments: readonly string[] }) {
  const [pages, error] = useModule(() => import("./pages.tsx"));
  return pages === undefined ? <ErrorMessage text={error} /> : <pages.Page segments={segments} />;
}
