import { useState } from "preact/hooks";
import { fetchJson, getToken, ResponseError, setToken } from "./api.ts";
import { notifyNavigation } from "./router.ts";
import { type MessageKey, t } from "./text.ts";

/** Validates a token and stores it until the tab is closed. The current page then loads again. */
export function LoginForm() {
  const [failure, setFailure] = useState<MessageKey>();
  const logIn = async (token: string): Promise<void> => {
    try {
      await fetchJson("v1/acl/token/self", { headers: { "X-Consul-Token": token } });
      changeToken(token);
    } catch (error) {
      if (!(error instanceof ResponseError)) setFailure("notReachedNothingDone");
      else setFailure(error.message.includes("disabled") ? "noTokenNeeded" : "tokenUnknown");
    }
  };
  return (
    <form
      class="fields"
      onSubmit={(event) => {
        event.preventDefault();
        void logIn(String(new FormData(event.currentTarget).get("token") ?? "").trim());
      }}
    >
      <label>
        {t("token")}
        <input name="token" type="password" autocomplete="off" required />
      </label>
      <p class="line">
        <button type="submit" class="main">
          {t("logIn")}
        </button>
        {getToken() === "" ? null : (
          <button type="button" onClick={() => changeToken("")}>
            {t("logOut")}
          </button>
        )}
      </p>
      <p role="alert">{failure && t(failure)}</p>
      <small>{t("tokenIsKept")}</small>
    </form>
  );
}

function changeToken(token: string): void {
  setToken(token);
  notifyNavigation();
}
