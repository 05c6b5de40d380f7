// Parts that the pages of volumes, routes, secrets, configs and networks share.
import type { ComponentChildren } from "preact";
import type { ServiceOwner } from "../../../model/workload/index.ts";
import { PropertyList } from "../../components.tsx";
import { useList } from "../../list.tsx";
import type { LiveQueryState } from "../../live.ts";
import { buildHref } from "../../router.ts";
import { t } from "../../text.ts";

export const MAX_ROWS = "500";

type Fact = readonly [name: string, value: ComponentChildren];

/** Watches the rows of a list that have a name. Reports status 404 if there are none. */
export function useNamedRows<Row>(
  list: string,
  name: string,
): LiveQueryState<readonly [Row, ...Row[]]> {
  const live = useList<Row>(list, { name, limit: MAX_ROWS });
  const [first, ...others] = live.value?.Rows ?? [];
  if (first !== undefined) return { ...live, value: [first, ...others] };
  return { ...live, value: undefined, status: live.value === undefined ? live.status : 404 };
}

export function buildObjectHref(kind: string, namespace: string, name: string): string {
  return buildHref("kubernetes", ...[kind, namespace, name].filter(Boolean));
}

/** A card with the facts that have a value, followed by its children. */
export function FactCard({
  of,
  children,
}: {
  readonly of: readonly Fact[];
  readonly children?: ComponentChildren;
}) {
  return (
    <div class="card summary fact-card">
      <PropertyList of={of.filter(([, value]) => value)} />
      {children}
    </div>
  );
}

export function renderLink(text: string, href: string) {
  return <a href={href}>{text}</a>;
}

/** Renders names, as links if `hrefOf` is given. `total` includes the names that are not listed. */
export function renderNames(
  names: readonly string[],
  hrefOf?: (name: string) => string,
  total = names.length,
) {
  if (total === 0) return undefined;
  return (
    <ul class="name-list">
      {names.map((name) => (
        <li key={name}>{hrefOf ? renderLink(name, hrefOf(name)) : name}</li>
      ))}
      {total > names.length ? <li>+{total - names.length}</li> : null}
    </ul>
  );
}

/** Names the project, stack or namespace of an object. Returns an empty string if it has none. */
export function formatOwner({ FrontEnd, Kind, Name, Namespace }: ServiceOwner): string {
  if (FrontEnd === "kubernetes")
    return Namespace === "" ? `${Kind} ${Name}` : t("ownedByNamespace", { name: Namespace });
  return Name && t(FrontEnd === "compose" ? "composeOwner" : "stackOwner", { name: Name });
}

/** Like `formatOwner`, but links to the Kubernetes object. */
export function renderOwner(owner: ServiceOwner) {
  const { FrontEnd, Kind, Name, Namespace } = owner;
  if (FrontEnd !== "kubernetes" || Namespace === "") return formatOwner(owner);
  return renderLink(`${Kind} ${Namespace}/${Name}`, buildObjectHref(Kind, Namespace, Name));
}

export function Checkbox({ name, label }: { readonly name: string; readonly label: string }) {
  return (
    <label class="option">
      <input type="checkbox" name={name} /> {label}
    </label>
  );
}

/** Explains an empty list, with a command that fills it. */
export function EmptyHint({ text, command }: { readonly text: string; readonly command: string }) {
  return (
    <>
      <p>{text}</p>
      <pre>{command}</pre>
    </>
  );
}
