import { Filter, Loaded, Tabs, Title } from "../components.tsx";
import { useLive } from "../live.ts";
import { buildHref, useQuery } from "../router.ts";
import { matchesFilter } from "../rules.ts";
import { t } from "../text.ts";

export const AREAS = ["tokens", "policies", "roles"] as const;
export type Area = (typeof AREAS)[number];

export interface Link {
  readonly ID: string;
  readonly Name: string;
}
/** The combined fields of tokens, policies and roles. */
export interface AccessItem {
  readonly ID?: string;
  readonly AccessorID?: string;
  readonly SecretID?: string;
  readonly Name?: string;
  readonly Description: string;
  readonly Rules?: string;
  readonly Policies?: readonly Link[] | null;
  readonly Roles?: readonly Link[] | null;
}
export const getAccessItemId = ({ ID, AccessorID }: AccessItem): string => AccessorID ?? ID ?? "";

export function AccessTabs({ at }: { readonly at: Area }) {
  return <Tabs at={`acls/${at}`} of={AREAS.map((area) => [`acls/${area}`, t(area)])} />;
}

/** Lists tokens, policies or roles, at the same URLs as Consul's UI. */
export function AccessList({ area }: { readonly area: Area }) {
  const [filter] = useQuery("filter");
  const live = useLive([`v1/acl/${area}`], ([items]) =>
    (items as readonly AccessItem[]).toSorted((a, b) =>
      getAccessItemTitle(a).localeCompare(getAccessItemTitle(b)),
    ),
  );
  if (live.fault.includes("ACL support disabled"))
    return (
      <>
        <Title>{t("access")}</Title>
        <div class="empty">
          <p>{t("accessIsOff")}</p>
          <pre>{'acl { enabled = true, default_policy = "deny" }'}</pre>
        </div>
      </>
    );
  return (
    <>
      <AccessTabs at={area} />
      <Title count={live.value?.length}>{t(area)}</Title>
      <div class="line">
        <Filter about={t("filterByName")} />
        <a class="button" href={buildHref("acls", area, "create")}>
          {t("create")}
        </a>
      </div>
      <Loaded live={live}>
        {(items) => (
          <ul class="rows" aria-label={t(area)}>
            {items
              .filter((item) =>
                matchesFilter(filter, [
                  getAccessItemTitle(item),
                  item.Description,
                  ...getLinkedNames(item),
                ]),
              )
              .map((item) => (
                <li key={getAccessItemId(item)}>
                  <a class="row" href={buildHref("acls", area, getAccessItemId(item))}>
                    <b>{getAccessItemTitle(item)}</b>
                    <span class="more">
                      {[item.Name === undefined ? "" : item.Description, ...getLinkedNames(item)]
                        .filter(Boolean)
                        .join(" · ")}
                    </span>
                    <span class="count">{getAccessItemId(item).slice(0, 8)}</span>
                  </a>
                </li>
              ))}
          </ul>
        )}
      </Loaded>
    </>
  );
}

/** Returns an item's display name. Tokens have no name, so their description is used. */
export function getAccessItemTitle({ Name, Description, AccessorID = "" }: AccessItem): string {
  return Name || Description || AccessorID;
}

function getLinkedNames({ Policies, Roles }: AccessItem): readonly string[] {
  return [...(Policies ?? []), ...(Roles ?? [])].map(({ Name }) => Name);
}
