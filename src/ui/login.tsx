import { fetchJson, getToken, hasStatus, setToken } from "./api.ts";
import { ActionForm, type GetField, RunButton, useAction } from "./changes/action.tsx";
import { drafts } from "./changes/drafts.ts";
import { useFetched } from "./live.ts";
import { notifyNavigation } from "./router.ts";
import { t } from "./text.ts";

const SELF_PATH = "v1/acl/token/self";

interface OwnToken {
  readonly AccessorID: string;
  readonly Description: string;
}

/** Reads the token that this tab uses. Returns `undefined` if there is none. */
export function useOwnToken(): OwnToken | undefined {
  return useFetched<OwnToken>(getToken() === "" ? undefined : SELF_PATH).value;
}

/** Validates a token and stores it until the tab is closed. The current page then loads again. */
export function LoginForm() {
  const action = useAction();
  return (
    <ActionForm action={action} onSubmit={logIn}>
      <label>
        {t("token")}
        <input name="token" type="password" autocomplete="off" required />
      </label>
      <p class="line">
        <RunButton action={action} tone="main">
          {t("logIn")}
        </RunButton>
        {getToken() === "" ? null : (
          <button type="button" onClick={logOut}>
            {t("logOut")}
          </button>
        )}
      </p>
      <p role="alert">{action.error}</p>
      <small>{t("tokenIsKept")}</small>
    </ActionForm>
  );
}

async function logIn(getField: GetField): Promise<void> {
  const token = getField("token").trim();
  // The browser refuses to send such a character in a header.
  const [character] = /[^ -~]/u.exec(token) ?? [];
  if (character !== undefined) throw new Error(t("tokenHasCharacter", { character }));
  try {
    await fetchJson(SELF_PATH, { headers: { "X-Consul-Token": token } });
  } catch (error) {
    if (hasStatus(error, 401)) throw new Error(t("noTokenNeeded"));
    throw hasStatus(error, 403) ? new Error(t("tokenUnknown")) : error;
  }
  setToken(token);
  notifyNavigation();
}

/** Also discards the drafts, which the next user of this tab must not see. */
function logOut(): void {
  drafts.set(new Map());
  setToken("");
  notifyNavigation();
}
