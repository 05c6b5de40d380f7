// The dialogs that create secrets, configs and networks.
import type { RefObject } from "preact";
import { useRef, useState } from "preact/hooks";
import { ResponseError, sendJson } from "../../api.ts";
import { ActionButton } from "../../dialog.tsx";
import { buildHref, navigate } from "../../router.ts";
import { t } from "../../text.ts";
import { Checkbox } from "./parts.tsx";

/** Keeps the browser from reading a huge file. The leader applies the exact limits. */
const MAX_FILE_BYTES = 1_024_000;

function NameField() {
  return (
    <label>
      {t("name")}
      <input name="name" required autocomplete="off" autocapitalize="off" spellcheck={false} />
    </label>
  );
}

export function CreateFileButton({ type }: { readonly type: "secrets" | "configs" }) {
  const fileInput = useRef<HTMLInputElement>(null);
  const create = async (getField: (name: string) => string): Promise<void> => {
    const content = fileInput.current?.files?.[0] ?? new Blob([getField("content")]);
    if (content.size > MAX_FILE_BYTES) throw new ResponseError(413, t("objectTooLarge"));
    const bytes = new Uint8Array(await content.arrayBuffer());
    const Data = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
    const Name = getField("name").trim();
    await sendJson("POST", `v1/engine/${type}/create`, { Name, Data });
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

export function CreateNetworkButton() {
  const create = async (getField: (name: string) => string): Promise<void> => {
    const [Name, Subnet] = [getField("name").trim(), getField("subnet").trim()];
    await sendJson("POST", "v1/engine/networks/create", {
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
