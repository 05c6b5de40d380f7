import { ACL_SECTIONS, AclResourceList } from "../pages/access.tsx";
import { AclResourceEditorPage } from "../pages/access-item.tsx";
import { ApplicationsPage } from "../pages/application/list.tsx";
import { ApplicationPage } from "../pages/application/page.tsx";
import { ClusterPage } from "../pages/cluster.tsx";
import { ComposePage } from "../pages/compose.tsx";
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

/** The UI sections that have detail pages, such as `services/NAME`. */
const AREAS_WITH_ITEMS = ["applications", "services", "nodes", "kv", "tasks", "acls"];

/** Selects the page for the path segments that follow the datacenter. */
export function Page({ parts: segments }: { readonly parts: readonly string[] }) {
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
    case "compose":
      return <ComposePage />;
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
