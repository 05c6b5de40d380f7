import { useState } from "preact/hooks";
import type { Remedy } from "../model/index.ts";
import { explain, t } from "./text.ts";

/** Shows the first remedy if it is safe, and the others on request. */
export function RemedyList({ remedies }: { readonly remedies: readonly Remedy[] }) {
  const items = remedies.map((remedy) => <RemedyItem key={remedy.Text} remedy={remedy} />);
  const shown = remedies[0]?.LosesData ? 0 : 1;
  return (
    <>
      {items.slice(0, shown)}
      {items.length > shown ? (
        <details class="remedy">
          <summary>{t("otherRemedies", { n: items.length - shown })}</summary>
          {items.slice(shown)}
        </details>
      ) : null}
    </>
  );
}

function RemedyItem({ remedy }: { readonly remedy: Remedy }) {
  const text = explain(remedy);
  const param = remedy.Params?.["command"];
  const command = typeof param === "string" && text.endsWith(param) ? param : "";
  return (
    <div class="remedy">
      → {remedy.LosesData ? <strong>{t("canLoseData")} </strong> : null}
      {text.slice(0, text.length - command.length)}
      {command === "" ? null : <CopyableCommand command={command} />}
    </div>
  );
}

/** Browsers allow no clipboard access over plain HTTP, so a click also selects the whole command. */
function CopyableCommand({ command }: { readonly command: string }) {
  const [isCopied, setCopied] = useState(false);
  const copy = (): Promise<void> =>
    navigator.clipboard.writeText(command).then(
      () => setCopied(true),
      () => setCopied(false),
    );
  return (
    <>
      <code>{command}</code>{" "}
      {isSecureContext ? (
        <button type="button" class="link" onClick={copy} onBlur={() => setCopied(false)}>
          {t(isCopied ? "commandCopied" : "copyCommand")}
        </button>
      ) : null}
    </>
  );
}
