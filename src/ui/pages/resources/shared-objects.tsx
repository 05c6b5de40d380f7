// The pages of secrets, configs and networks.

import type { RefObject } from "preact";
import { useRef, useState } from "preact/hooks";
import type { ConfigSpec, SharedObjectSummary } from "../../../model/workload/index.ts";
import { sendChange } from "../../changes/send.ts";
import {
  Breadcrumbs,
  LoadingBoundary,
  PageTitle,
  Section,
  StatusBadge,
} from "../../components.tsx";
import { ActionButton } from "../../dialog.tsx";
import { CodeEditor, detectLanguage } from "../../editor/editor.tsx";
import { type ListDefinition, ListPage } from "../../list.tsx";
import { useLiveQuery } from "../../live.ts";
import { buildHref, buildServiceHref, navigate } from "../../router.ts";
import { encodeBase64 } from "../../rules.ts";
import { formatTime, t } from "../../text.ts";
import {
  Checkbox,
  FactCard,
  formatOwner,
  renderNames,
  renderOwner,
  useNamedRows,
} from "./parts.tsx";

/** Keeps the browser from reading a huge file. The leader applies the exact limits. */
const MAX_FILE_BYTES = 1_024_000;

export type SharedType = SharedObjectSummary["Type"];

/** The data of a config cannot change. */
const CONTENT_POLL_INTERVAL_MS = 60_000;

const isUsed = (row: SharedObjectSummary): boolean => row.Services.Total + row.OtherUsers.Total > 0;

/** Returns the name that the user chose. That of a Kubernetes object is stored with a suffix. */
function getTitle({ Type, Name, Owner }: SharedObjectSummary): string {
  return Owner.FrontEnd === "kubernetes" && Type !== "networks" ? Owner.Name : Name;
}

function renderUsage(row: SharedObjectSummary) {
  if (isUsed(row)) return <StatusBadge status="passing" word={t("usage-in-use")} />;
  return <StatusBadge status="none" word={t("usage-unused")} />;
}

function defineList(type: SharedType): ListDefinition<SharedObjectSummary> {
  return {
    name: type,
    states: { passing: "usage-in-use", none: "usage-unused" },
    keyOf: ({ ID }) => ID,
    hrefOf: ({ Name }) => buildHref(type, Name),
    columns: [
      { head: "state", kind: "status", cell: renderUsage },
      { head: "name", kind: "name", cell: getTitle },
      {
        head: "objectUsers",
        kind: "more",
        cell: ({ Services, OtherUsers }) => [...Services.Names, ...OtherUsers.Names].join(", "),
      },
      { head: "objectOwner", kind: "text", cell: ({ Owner }) => formatOwner(Owner) },
      {
        head: type === "networks" ? "subnet" : "createdAt",
        kind: "count",
        cell: ({ Network, CreatedAt }) => Network?.Subnets.join(", ") ?? formatTime(CreatedAt),
      },
    ],
  };
}

export function SharedObjectsPage({ type }: { readonly type: SharedType }) {
  return (
    <ListPage
      list={defineList(type)}
      title={t(type)}
      actions={type === "networks" ? <CreateNetworkButton /> : <CreateFileButton type={type} />}
      empty={t(`empty-${type}`)}
    />
  );
}

export function SharedObjectPage({
  type,
  name,
}: {
  readonly type: SharedType;
  readonly name: string;
}) {
  const live = useNamedRows<SharedObjectSummary>(type, name);
  return (
    <>
      <Breadcrumbs of={[[t(type), buildHref(type)]]} />
      <PageTitle>{live.value === undefined ? name : getTitle(live.value[0])}</PageTitle>
      <LoadingBoundary live={live}>{([row]) => <Details row={row} />}</LoadingBoundary>
    </>
  );
}

function Details({ row }: { readonly row: SharedObjectSummary }) {
  const { Type, Owner, Services, OtherUsers, Network } = row;
  const hrefOfOther = Network ? undefined : (host: string) => buildHref("routes", host);
  const options = [
    ...(Network?.Attachable ? [t("networkAttachable")] : []),
    ...(Network?.Internal ? [t("networkInternal")] : []),
  ];
  return (
    <>
      <FactCard
        of={[
          [t("state"), renderUsage(row)],
          [t("objectOwner"), renderOwner(Owner)],
          [t("createdAt"), formatTime(row.CreatedAt)],
          [t("driver"), Network?.Driver],
          [t("subnet"), Network?.Subnets.join(", ")],
          [t("settings"), renderNames(options)],
          [t("objectUsers"), renderNames(Services.Names, buildServiceHref, Services.Total)],
          [
            t(Network ? "standaloneContainers" : "routes"),
            renderNames(OtherUsers.Names, hrefOfOther, OtherUsers.Total),
          ],
        ]}
      >
        <div class="actions line">
          <Removal row={row} />
        </div>
      </FactCard>
      {Type === "configs" && Owner.FrontEnd !== "kubernetes" ? <ConfigContent row={row} /> : null}
    </>
  );
}

/** Offers to remove an object, or explains why it must stay. */
function Removal({ row }: { readonly row: SharedObjectSummary }) {
  const { Type, ID, Name, Owner, Network } = row;
  if (Network?.System) return <small>{t("networkIsSystem")}</small>;
  if (Owner.FrontEnd === "kubernetes") return <small>{t("objectNeedsKubectl")}</small>;
  if (isUsed(row)) return <small>{t("objectIsInUse")}</small>;
  const remove = async (): Promise<void> => {
    // Delete by ID, in case the object was recreated with the same name.
    await sendChange("object-remove", `${Type}/${ID}`);
    navigate(buildHref(Type));
  };
  return (
    <ActionButton
      label={t("remove")}
      title={t(`remove-${Type}`, { name: Name })}
      tone="danger"
      onSubmit={remove}
    >
      <p>{t("objectRemovalIsFinal")}</p>
    </ActionButton>
  );
}

function ConfigContent({ row: { ID, Name } }: { readonly row: SharedObjectSummary }) {
  const live = useLiveQuery(
    [`v1/engine/configs/${ID}`],
    ([config]) => {
      const { Data = "" } = (config as { readonly Spec: ConfigSpec }).Spec;
      return new TextDecoder().decode(Uint8Array.from(atob(Data), (byte) => byte.charCodeAt(0)));
    },
    CONTENT_POLL_INTERVAL_MS,
  );
  return (
    <Section title={t("objectContent")}>
      <LoadingBoundary live={live}>
        {(text) => (
          <CodeEditor
            label={t("objectContent")}
            value={text}
            language={detectLanguage(Name, text)}
          />
        )}
      </LoadingBoundary>
    </Section>
  );
}

// The dialogs that create secrets, configs and networks.

function NameField() {
  return (
    <label>
      {t("name")}
      <input name="name" required autocomplete="off" autocapitalize="off" spellcheck={false} />
    </label>
  );
}

function CreateFileButton({ type }: { readonly type: "secrets" | "configs" }) {
  const fileInput = useRef<HTMLInputElement>(null);
  const create = async (getField: (name: string) => string): Promise<void> => {
    const content = fileInput.current?.files?.[0] ?? new Blob([getField("content")]);
    if (content.size > MAX_FILE_BYTES) throw new Error(t("objectTooLarge"));
    const Data = encodeBase64(new Uint8Array(await content.arrayBuffer()));
    const Name = getField("name").trim();
    await sendChange("object-create", `${type}/create`, { Name, Data });
    navigate(buildHref(type, Name));
  };
  return (
    <ActionButton label={t("create")} title={t(`new-${type}`)} tone="main" onSubmit={create}>
      <NameField />
      <ContentFields fileInput={fileInput} />
      {type === "secrets" ? <small>{t("secretIsWriteOnly")}</small> : null}
    </ActionButton>
  );
}

function ContentFields({ fileInput }: { readonly fileInput: RefObject<HTMLInputElement | null> }) {
  const [hasFile, setHasFile] = useState(false);
  return (
    <>
      <label>
        {t("objectContent")}
        <textarea
          name="content"
          rows={6}
          required
          disabled={hasFile}
          autocomplete="off"
          spellcheck={false}
        />
      </label>
      <label>
        {t("objectFromFile")}
        <input
          ref={fileInput}
          type="file"
          onChange={(event) => setHasFile(event.currentTarget.value !== "")}
        />
      </label>
    </>
  );
}

function CreateNetworkButton() {
  const create = async (getField: (name: string) => string): Promise<void> => {
    const [Name, Subnet] = [getField("name").trim(), getField("subnet").trim()];
    await sendChange("object-create", "networks/create", {
      Name,
      Driver: "overlay",
      Attachable: getField("attachable") !== "",
      Internal: getField("internal") !== "",
      ...(Subnet !== "" && { IPAM: { Config: [{ Subnet }] } }),
    });
    navigate(buildHref("networks", Name));
  };
  return (
    <ActionButton label={t("create")} title={t("new-networks")} tone="main" onSubmit={create}>
      <NameField />
      <label>
        {t("subnet")}
        <input name="subnet" placeholder={t("subnetIsOptional")} autocomplete="off" />
      </label>
      <Checkbox name="attachable" label={t("networkAttachable")} />
      <Checkbox name="internal" label={t("networkInternal")} />
    </ActionButton>
  );
}
