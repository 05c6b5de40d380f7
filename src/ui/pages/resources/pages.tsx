import { useLayoutEffect } from "preact/hooks";
import { ComposePage } from "../compose.tsx";
import { NotFoundPage } from "../not-found.tsx";
import { VolumesPage } from "../volumes/list.tsx";
import { VolumePage } from "../volumes/page.tsx";
import { KubernetesObjectPage, KubernetesPage } from "./kubernetes.tsx";
import { RoutePage, RoutesPage } from "./routes.tsx";
import { SharedObjectPage, SharedObjectsPage } from "./shared-objects.tsx";

export function Page({ segments: [area, ...path] }: { readonly segments: readonly string[] }) {
  // The shell moves the focus before this module has loaded.
  useLayoutEffect(() => document.querySelector("h1")?.focus({ preventScroll: true }), []);
  const name = path.join("/");
  switch (area) {
    case "compose":
      return name === "" ? <ComposePage /> : <NotFoundPage />;
    case "volumes":
      return name === "" ? <VolumesPage /> : <VolumePage name={name} />;
    case "routes":
      return name === "" ? <RoutesPage /> : <RoutePage name={name} />;
    case "secrets":
    case "configs":
    case "networks":
      return name === "" ? (
        <SharedObjectsPage type={area} />
      ) : (
        <SharedObjectPage type={area} name={name} />
      );
    default:
      return name === "" ? (
        <KubernetesPage />
      ) : (
        <KubernetesObjectPage key={path.join("/")} path={path} />
      );
  }
}
