import { useRef } from "preact/hooks";
import { Tabs } from "../../components.tsx";
import type { LiveQueryState } from "../../live.ts";
import { NamespaceContext, useCanWrite } from "../../permissions.tsx";
import { useRoute } from "../../router.ts";
import { SettingsEditor } from "../../settings/editor.tsx";
import { t } from "../../text.ts";
import type { Workload } from "./data.ts";
import { ServiceLogs } from "./logs.tsx";
import { ServiceTerminal } from "./terminal.tsx";

/** The tabs next to a service's summary, by the last segment of their URL. */
const TABS = [
  { path: "logs", label: "logs", Content: ServiceLogs },
  { path: "terminal", label: "terminal", Content: ServiceTerminal },
  { path: "configuration", label: "configurationTab", Content: ServiceConfiguration },
] as const;

/**
 * Returns the tab bar of a service that the orchestrator runs, and the content of the selected tab.
 * There is no content if the summary is selected.
 */
export function useServiceTabs(name: string, { value, status }: LiveQueryState<Workload | null>) {
  const [, , selected] = useRoute().segments;
  const tab = TABS.find(({ path }) => path === selected);
  // A brief server error, as during an election, must not discard a draft or a log.
  const lastKnown = useRef(value);
  if (status < 500) lastKnown.current = value;
  const workload = lastKnown.current;
  if (!workload) return {};
  const owner = workload.details?.Owner;
  const namespace = owner?.FrontEnd === "kubernetes" ? owner.Namespace : "";
  return {
    bar: (
      <NamespaceContext.Provider value={namespace}>
        <TabBar name={name} selected={tab?.path ?? "instances"} />
      </NamespaceContext.Provider>
    ),
    content: tab && (
      <NamespaceContext.Provider value={namespace}>
        <tab.Content workload={workload} />
      </NamespaceContext.Provider>
    ),
  };
}

function TabBar({ name, selected }: { readonly name: string; readonly selected: string }) {
  const hasTerminal = useCanWrite() !== false || selected === "terminal";
  const links = [{ path: "instances", label: "summaryTab" } as const, ...TABS]
    .filter(({ path }) => hasTerminal || path !== "terminal")
    .map(({ path, label }) => [`services/${name}/${path}`, t(label)] as const);
  return <Tabs of={links} at={`services/${name}/${selected}`} />;
}

function ServiceConfiguration({ workload }: { readonly workload: Workload }) {
  return <SettingsEditor services={[workload.why.id]} />;
}
