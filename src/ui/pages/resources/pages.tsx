import { useLayoutEffect } from "preact/hooks";
import { ComposePage } from "../compose.tsx";
import { VolumesPage } from "../volumes/list.tsx";
import { VolumePage } from "../volumes/page.tsx";
import { KubernetesObjectPage, KubernetesPage } from "./kubernetes.tsx";
import { RoutePage, RoutesPage } from "./routes.tsx";
import { SharedObjectPage, SharedObjectsPage, type SharedType } from "./shared-objects.tsx";

type Segments = readonly string[];

const RESOURCE_PAGES = {
  compose: () => <ComposePage />,
  volumes: () => <VolumesPage />,
  volume: ([, ...path]: Segments) => <VolumePage name={path.join("/")} />,
  routes: () => <RoutesPage />,
  route: ([, ...path]: Segments) => <RoutePage name={path.join("/")} />,
  "shared-objects": ([type]: Segments) => <SharedObjectsPage type={type as SharedType} />,
  "shared-object": ([type, ...path]: Segments) => (
    <SharedObjectPage type={type as SharedType} name={path.join("/")} />
  ),
  kubernetes: () => <KubernetesPage />,
  "kubernetes-object": ([, ...path]: Segments) => <KubernetesObjectPage path={path} />,
} as const;

export interface ResourcePageProps {
  readonly page: keyof typeof RESOURCE_PAGES;
  readonly segments: Segments;
}

export function Page({ page, segments }: ResourcePageProps) {
  // The shell moves the focus before this module has loaded.
  useLayoutEffect(() => document.querySelector("h1")?.focus({ preventScroll: true }), []);
  return RESOURCE_PAGES[page](segments);
}
