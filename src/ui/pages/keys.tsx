import { fetchJson, useMutation } from "../api.ts";
import { Breadcrumbs, ErrorMessage } from "../components.tsx";
import { buildHref, navigate, useQueryParam } from "../router.ts";
import { t } from "../text.ts";
import { VirtualListPage } from "../virtual-list.tsx";

const encoded = (key: string): string => key.split("/").map(encodeURIComponent).join("/");
export const buildKeyApiPath = (key: string, query = ""): string =>
  `v1/kv/${encoded(key)}?${query}`;
/** Returns the URL of a key's page. Slashes in the key become path separators. */
export const buildKeyHref = (key: string, ...more: readonly string[]): string =>
  buildHref("kv", ...key.split("/"), ...more);

interface KeyRow {
  readonly Key: string;
  readonly Name: string;
}

/**
 * Browses keys one folder at a time. A search covers all subfolders. A folder exists implicitly as
 * long as it contains keys.
 */
export function KvBrowserPage({ path }: { readonly path: string }) {
  // Accept the URLs of Consul's UI, in which a folder may be followed by `/create` or lack the
  // trailing slash.
  const folder = path.replace(/(^|\/)create$/, "$1").replace(/[^/]$/, "$&/");
  const [filter] = useQueryParam("filter");
  return (
    <>
      <KeyBreadcrumbs of={folder} />
      <VirtualListPage<KeyRow>
        path={`v1/internal/ui/list/keys?under=${encodeURIComponent(folder)}`}
        title={folder === "" ? t("keys") : folder}
        label={t("keys")}
        filterPlaceholder={t(folder === "" ? "searchKeys" : "searchKeysHere")}
        keyOf={({ Key }) => Key}
        empty={t("noKeys")}
        row={({ Key, Name }) => {
          const isDirectory = Key.endsWith("/") && filter === "";
          return (
            <a class="row" href={isDirectory ? buildKeyHref(Key) : buildKeyHref(Key, "edit")}>
              <b>
                <span class="sign" aria-hidden="true">
                  {isDirectory ? "▸" : "·"}
                </span>
                {Name}
              </b>
              <span class="more">{isDirectory ? t("folder") : ""}</span>
            </a>
          );
        }}
      />
      <NewKey folder={folder} />
    </>
  );
}

export function KeyBreadcrumbs({ of }: { readonly of: string }) {
  const parts = of.split("/").filter((part) => part !== "");
  if (parts.length === 0) return null;
  const above = parts
    .slice(0, -1)
    .map((part, at): [string, string] => [
      part,
      buildKeyHref(`${parts.slice(0, at + 1).join("/")}/`),
    ]);
  return <Breadcrumbs of={[[t("keys"), buildHref("kv")], ...above]} />;
}

/** Form for creating a key. It never overwrites an existing one. */
function NewKey({ folder }: { readonly folder: string }) {
  const [run, error] = useMutation();
  const create = (form: HTMLFormElement): void =>
    run(async () => {
      const fields = new FormData(form);
      const key = folder + String(fields.get("name") ?? "");
      const write = { method: "PUT", body: String(fields.get("value") ?? "") };
      const { value: isCreated } = await fetchJson<boolean>(buildKeyApiPath(key, "cas=0"), write);
      if (!isCreated) return t("keyIsThere");
      navigate(key.endsWith("/") ? buildKeyHref(key) : buildKeyHref(key, "edit"));
      return undefined;
    });
  return (
    <form
      class="fields apart"
      onSubmit={(event) => {
        event.preventDefault();
        create(event.currentTarget);
      }}
    >
      <label>
        {t("newKey")}
        <input name="name" required placeholder={t("newKeyHint")} />
      </label>
      <label>
        {t("keyValue")}
        <textarea name="value" rows={3} spellcheck={false} />
      </label>
      <button type="submit">{t("create")}</button>
      <ErrorMessage text={error} />
    </form>
  );
}
