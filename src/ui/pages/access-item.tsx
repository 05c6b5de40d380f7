import { useState } from "preact/hooks";
import { sendJson, setToken, useMutation } from "../api.ts";
import { Breadcrumbs, ErrorMessage, LoadingBoundary, PageTitle } from "../components.tsx";
import { useLiveQuery } from "../live.ts";
import { IfWritable } from "../permissions.tsx";
import { buildHref, navigate } from "../router.ts";
import { t } from "../text.ts";
import {
  type AclLink,
  type AclResource,
  type AclSection,
  getAclResourceId,
  getAclResourceTitle,
} from "./access.tsx";

/** API path prefixes for single items, as in `acl/token/ID`. */
const PATHS = {
  tokens: "v1/acl/token",
  policies: "v1/acl/policy",
  roles: "v1/acl/role",
} as const satisfies Record<AclSection, string>;
const EMPTY: AclResource = { Description: "", Rules: "" };
/** IDs of Consul's built-in policy and token, which cannot be deleted. */
const BUILT_IN_IDS = [
  "00000000-0000-0000-0000-000000000001",
  "00000000-0000-0000-0000-000000000002",
];

/** Page for editing or creating a token, policy or role. */
export function AclResourceEditorPage({
  area,
  id,
}: {
  readonly area: AclSection;
  readonly id: string;
}) {
  const isNew = id === "create";
  const paths = [
    isNew ? "v1/acl/policies" : `${PATHS[area]}/${id}`,
    "v1/acl/policies",
    "v1/acl/roles",
  ];
  const live = useLiveQuery(paths, ([item, policies, roles]) => ({
    item: isNew ? EMPTY : (item as AclResource),
    policies: (policies as readonly AclLink[] | undefined) ?? [],
    roles: (roles as readonly AclLink[] | undefined) ?? [],
  }));
  return (
    <>
      <Breadcrumbs of={[[t(area), buildHref("acls", area)]]} />
      <PageTitle>
        {isNew
          ? t("createNew")
          : live.value === undefined
            ? id
            : getAclResourceTitle(live.value.item)}
      </PageTitle>
      <LoadingBoundary live={live}>
        {(found) => <Form key={id} area={area} isNew={isNew} {...found} />}
      </LoadingBoundary>
    </>
  );
}

interface FormProps {
  readonly area: AclSection;
  readonly isNew: boolean;
  readonly item: AclResource;
  readonly policies: readonly AclLink[];
  readonly roles: readonly AclLink[];
}

/** Returns the fields to write. It omits a text that the user has not edited. */
function readChanges(form: FormData, area: AclSection, item: AclResource) {
  const readLinks = (name: string): readonly Pick<AclLink, "ID">[] =>
    form.getAll(name).map((ID) => ({ ID: String(ID) }));
  const description = String(form.get("description"));
  const rules = String(form.get("rules"));
  // A browser removes the line breaks in an input, and normalizes those in a text area.
  const hasNewDescription = description !== item.Description.replace(/[\r\n]/g, "");
  const hasNewRules = area === "policies" && rules !== item.Rules?.replace(/\r\n?/g, "\n");
  return {
    ...(area !== "tokens" && { Name: String(form.get("name")) }),
    ...(hasNewDescription && { Description: description }),
    ...(hasNewRules && { Rules: rules }),
    ...(area !== "policies" && { Policies: readLinks("policy") }),
    ...(area === "tokens" && { Roles: readLinks("role") }),
  };
}

function Form({ area, isNew, item, policies, roles }: FormProps) {
  const [run, error] = useMutation();
  const isBuiltIn = BUILT_IN_IDS.includes(getAclResourceId(item)) && area !== "roles";
  const path = isNew ? PATHS[area] : `${PATHS[area]}/${getAclResourceId(item)}`;
  const save = (form: FormData): void =>
    run(async () => {
      // The API's update of a legacy token drops its rules.
      if (area === "tokens" && item.Rules) return t("legacyTokenNotSaved");
      const changes = readChanges(form, area, item);
      // The agent checks the rules only if they have changed, so older ones block no other edit.
      const check = form.has("literal") ? "keywords" : "all";
      const query = changes.Rules === undefined ? "" : `?check=${check}`;
      const saved = await sendJson<AclResource>("PUT", path + query, {
        ...(isNew ? {} : item),
        ...changes,
      });
      navigate(isNew ? buildHref("acls", area, getAclResourceId(saved)) : buildHref("acls", area));
      return undefined;
    });
  const remove = (): void =>
    run(async () => {
      if (!confirm(t("deleteReally", { name: getAclResourceTitle(item) }))) return undefined;
      await sendJson("DELETE", path);
      navigate(buildHref("acls", area));
      return undefined;
    });
  return (
    <form
      class="fields"
      onSubmit={(event) => {
        event.preventDefault();
        save(new FormData(event.currentTarget));
      }}
    >
      {area === "tokens" && !isNew ? <Secret item={item} /> : null}
      {area === "tokens" ? null : (
        <label>
          {t("name")}
          <input name="name" required pattern="[A-Za-z0-9\-_]+" defaultValue={item.Name ?? ""} />
        </label>
      )}
      <label>
        {t("description")}
        <input name="description" defaultValue={item.Description} />
      </label>
      {area === "policies" ? (
        <label>
          {t("rules")}
          <textarea
            name="rules"
            rows={12}
            spellcheck={false}
            placeholder={
              'key_prefix "config/" { policy = "read" }\noperator = "write"\nhost = "deny"'
            }
            defaultValue={item.Rules ?? ""}
          />
        </label>
      ) : (
        <Choice name="policy" title={t("policies")} of={policies} chosen={item.Policies ?? []} />
      )}
      {area === "policies" ? (
        <label class="checkbox">
          <input type="checkbox" name="literal" />
          {t("literalNames")}
        </label>
      ) : null}
      {area === "tokens" ? (
        <Choice name="role" title={t("roles")} of={roles} chosen={item.Roles ?? []} />
      ) : null}
      <ErrorMessage text={error} />
      <p class="line">
        <IfWritable rule={["acl"]}>
          <button type="submit" class="main">
            {t("save")}
          </button>
        </IfWritable>
        {isNew || isBuiltIn ? null : (
          <IfWritable rule={["acl"]}>
            <button type="button" onClick={remove}>
              {t("delete")}
            </button>
          </IfWritable>
        )}
      </p>
    </form>
  );
}

function Choice({
  name,
  title,
  of,
  chosen,
}: {
  readonly name: string;
  readonly title: string;
  readonly of: readonly AclLink[];
  readonly chosen: readonly AclLink[];
}) {
  return (
    <fieldset class="choice">
      <legend>{title}</legend>
      {of.length === 0 ? t("noneYet") : null}
      {of.map(({ ID, Name }) => (
        <label key={ID}>
          <input
            type="checkbox"
            name={name}
            value={ID}
            defaultChecked={chosen.some((link) => link.ID === ID)}
          />{" "}
          {Name}
        </label>
      ))}
    </fieldset>
  );
}

/** Shows a token's IDs. The secret stays hidden until the user reveals it. */
function Secret({ item: { AccessorID = "", SecretID = "" } }: { readonly item: AclResource }) {
  const [isShown, show] = useState(false);
  return (
    <div class="card">
      <p>
        AccessorID <code>{AccessorID}</code>
      </p>
      <p class="line">
        SecretID {isShown ? <code>{SecretID}</code> : null}
        <button type="button" onClick={() => show(!isShown)}>
          {t(isShown ? "hide" : "show")}
        </button>
        <button
          type="button"
          onClick={() => {
            setToken(SecretID);
            navigate(buildHref("services"));
          }}
        >
          {t("useHere")}
        </button>
      </p>
    </div>
  );
}
