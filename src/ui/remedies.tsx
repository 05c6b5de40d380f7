import { useState } from "preact/hooks";
import type { Remedy } from "../model/index.ts";
import { explain, formatTime, t } from "./text.ts";

/** Shows the next step and any advice that directly follows it, and the others on request. */
export function RemedyList({ remedies }: { readonly remedies: readonly Remedy[] }) {
  const items = remedies.map((remedy) => <RemedyItem key={remedy.Text} remedy={remedy} />);
  const shown = remedies
    .slice(0, 2)
    .filter(({ LosesData, Params }, at) => !LosesData && (at === 0 || !Params?.["command"])).length;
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
  const time = remedy.Code === "fix-restore-since" ? String(remedy.Params?.["text"]) : "";
  const at = Date.parse(time);
  const text = Number.isNaN(at) ? explain(remedy) : explain(remedy).replace(time, formatTime(at));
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
