import type { ApplicationDetails, ApplicationObject } from "../../../model/workload/index.ts";
import { PropertyList, Section } from "../../components.tsx";
import { CutList } from "../../cut-list.tsx";
import { useLiveQuery } from "../../live.ts";
import { buildHref } from "../../router.ts";
import { t } from "../../text.ts";
import { buildApplicationPath } from "./identity.ts";

const POLL_INTERVAL_MS = 10_000;
const FIRST_NAMES_PER_KIND = 50;

/** Links to the objects of an application, other than its services. */
export function ObjectSection({ id }: { readonly id: string }) {
  const { value: objects = [] } = useLiveQuery(
    [`${buildApplicationPath(id)}?objects`],
    ([details]) => (details as ApplicationDetails).Objects.filter(({ Kind }) => Kind !== "service"),
    POLL_INTERVAL_MS,
  );
  if (objects.length === 0) return null;
  return (
    <Section title={t("applicationObjects")} count={objects.length}>
      <div class="card">
        <ObjectNames objects={objects} hasLinks />
      </div>
    </Section>
  );
}

interface ObjectNamesProps {
  readonly objects: readonly ApplicationObject[];
  readonly hasLinks?: boolean;
}

/** Names objects, grouped by kind. */
export function ObjectNames({ objects, hasLinks = false }: ObjectNamesProps) {
  const groups = Map.groupBy(objects, (object) =>
    object.Type === "workload" ? t(`${object.Kind}s`) : object.KindTitle,
  );
  return (
    <PropertyList
      of={[...groups].map(([kind, members]) => [
        kind,
        <CutList
          key={kind}
          rows={members.toSorted((a, b) => a.Title.localeCompare(b.Title))}
          limit={FIRST_NAMES_PER_KIND}
        >
          {(shown) => (
            <ul class="chips">
              {shown.map((object) => (
                <li key={object.Name}>
                  {hasLinks ? <a href={buildObjectHref(object)}>{object.Title}</a> : object.Title}
                </li>
              ))}
            </ul>
          )}
        </CutList>,
      ])}
    />
  );
}

function buildObjectHref(object: ApplicationObject): string {
  if (object.Type === "kubernetes")
    return buildHref("kubernetes", ...[object.Kind, object.Namespace, object.Name].filter(Boolean));
  // The title of a slot's volume ends in `@NODE`.
  return buildHref(`${object.Kind}s`, object.Title.replace(/@.*/, ""));
}
