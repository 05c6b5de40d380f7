import { findAclSection, matchPage } from "../page-table.ts";
import { AclResourceEditorPage } from "../pages/access/item.tsx";
import { AclResourceList } from "../pages/access/list.tsx";
import { ApplicationsPage } from "../pages/application/list.tsx";
import { ApplicationPage } from "../pages/application/page.tsx";
import { ClusterPage } from "../pages/cluster.tsx";
import { EventsPage } from "../pages/events.tsx";
import { InstancePage } from "../pages/instance.tsx";
import { KvBrowserPage } from "../pages/keys/folder.tsx";
import { KvEditorPage } from "../pages/keys/key.tsx";
import { NodesPage } from "../pages/nodes/list.tsx";
import { NodePage } from "../pages/nodes/page.tsx";
import { IntentionsPage, NotFoundPage } from "../pages/not-found.tsx";
import { NotificationsPage } from "../pages/notifications.tsx";
import { OverviewPage } from "../pages/overview/page.tsx";
import { ResourcePage } from "../pages/resources/on-demand.tsx";
import { ServicePage } from "../pages/service/page.tsx";
import { ServicesPage } from "../pages/services.tsx";
import { SettingsPage } from "../pages/settings.tsx";
import { TasksPage } from "../pages/tasks.tsx";

/** Shows the page for the path segments that follow the datacenter. */
export function Page({ segments }: { readonly segments: readonly string[] }) {
  const [, name = "", item = "", node = "", id = ""] = segments;
  const rest = segments.slice(1);
  const section = findAclSection(name) ?? "tokens";
  const page = matchPage(segments);
  switch (page) {
    case "overview":
      return <OverviewPage />;
    case "intentions":
      return <IntentionsPage />;
    case "services":
      return <ServicesPage />;
    case "instance":
      return <InstancePage name={name} node={node} id={id} />;
    case "service":
      return <ServicePage name={name} />;
    case "tasks":
      return <TasksPage />;
    case "nodes":
      return <NodesPage />;
    case "node":
      return <NodePage name={name} />;
    case "key":
      return <KvEditorPage name={rest.join("/").slice(0, -"/edit".length)} />;
    case "folder":
      return <KvBrowserPage path={rest.join("/")} />;
    case "applications":
      return <ApplicationsPage />;
    case "application":
      return <ApplicationPage segments={rest} />;
    case "cluster":
      return <ClusterPage />;
    case "notifications":
      return <NotificationsPage />;
    case "events":
      return <EventsPage />;
    case "acl-list":
      return <AclResourceList area={section} />;
    case "acl-item":
      return <AclResourceEditorPage area={section} id={item} />;
    case "settings":
      return <SettingsPage />;
    case "not-found":
      return <NotFoundPage />;
    default:
      return <ResourcePage page={page} segments={segments} />;
  }
}
