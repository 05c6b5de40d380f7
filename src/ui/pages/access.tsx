import { FilterInput, LoadingBoundary, PageTitle, Tabs } from "../components.tsx";
import { type RowFormat, Rows } from "../list.tsx";
import { useLiveQuery } from "../live.ts";
import { IfWritable } from "../permissions.tsx";
import { buildHref, useQueryParam } from "../router.ts";
import { matchesFilter } from "../rules.ts";
import { t } from "../text.ts";

export const ACL_SECTIONS = ["tokens", "policies", "roles"] as const;
export type AclSection = (typeof ACL_SECTIONS)[number];

export interface AclLink {
  readonly ID: string;
  readonly Name: string;
}
/** The combined fields of tokens, policies and roles. */
export interface AclResource {
  readonly ID?: string;
  readonly AccessorID?: string;
  readonly SecretID?: string;
  readonly Name?: string;
  readonly Description: string;
  readonly Rules?: string;
  readonly Policies?: readonly AclLink[] | null;
  readonly Roles?: readonly AclLink[] | null;
}
export const getAclResourceId = ({ ID, AccessorID }: AclResource): string => AccessorID ?? ID ?? "";

function AclTabs({ at }: { readonly at: AclSection }) {
  return <Tabs at={`acls/${at}`} of={ACL_SECTIONS.map((area) => [`acls/${area}`, t(area)])} />;
}

/** Lists tokens, policies or roles, at the same URLs as Consul's UI. */
export function AclResourceList({ area }: { readonly area: AclSection }) {
  const [filter] = useQueryParam("filter");
  const live = useLiveQuery([`v1/acl/${area}`], ([items]) =>
    (items as readonly AclResource[]).toSorted((a, b) =>
      getAclResourceTitle(a).localeCompare(getAclResourceTitle(b)),
    ),
  );
  if (live.error.includes("ACL support disabled"))
    return (
      <>
        <PageTitle>{t("access")}</PageTitle>
        <div class="empty">
          <p>{t("accessIsOff")}</p>
          <pre>{'acl { enabled = true, default_policy = "deny" }'}</pre>
        </div>
      </>
    );
  return (
    <>
      <AclTabs at={area} />
      <PageTitle
        count={live.value?.length}
        actions={
          <IfWritable rule={["acl"]}>
            <a class="button main" href={buildHref("acls", area, "create")}>
              {t("create")}
            </a>
          </IfWritable>
        }
      >
        {t(area)}
      </PageTitle>
      <div class="line">
        <FilterInput placeholder={t("filterByName")} />
      </div>
      <LoadingBoundary live={live}>
        {(items) => (
          <Rows
            format={getAclFormat(area)}
            label={t(area)}
            rows={items.filter((item) =>
              matchesFilter(filter, [
                getAclResourceTitle(item),
                item.Description,
                ...getLinkedNames(item),
              ]),
            )}
          />
        )}
      </LoadingBoundary>
    </>
  );
}

function getAclFormat(area: AclSection): RowFormat<AclResource> {
  const describe = (item: AclResource): string =>
    [item.Name === undefined ? "" : item.Description, ...getLinkedNames(item)]
      .filter(Boolean)
      .join(" · ");
  return {
    keyOf: getAclResourceId,
    hrefOf: (item) => buildHref("acls", area, getAclResourceId(item)),
    columns: [
      { head: "name", kind: "name", cell: getAclResourceTitle },
      { head: "reason", kind: "more", cell: describe },
      { head: "identifier", kind: "count", cell: (item) => getAclResourceId(item).slice(0, 8) },
    ],
  };
}

/** Returns an item's display name. Tokens have no name, so their description is used. */
export function getAclResourceTitle({ Name, Description, AccessorID = "" }: AclResource): string {
  return Name || Description || AccessorID;
}

function getLinkedNames({ Policies, Roles }: AclResource): readonly string[] {
  return [...(Policies ?? []), ...(Roles ?? [])].map(({ Name }) => Name);
}
