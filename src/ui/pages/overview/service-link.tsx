import { buildServiceHref } from "../../router.ts";
import { useIsTenant } from "../../site.ts";

/** Shows a service's name, as a link if the token may open its page. */
export function ServiceLink({ name }: { readonly name: string }) {
  return useIsTenant() ? <b>{name}</b> : <a href={buildServiceHref(name)}>{name}</a>;
}
