import { useState } from "preact/hooks";
import { fetchJson, getToken, ResponseError, setToken } from "../api.ts";
import { PageTitle } from "../components.tsx";
import { AGENT_VERSION, notifyNavigation } from "../router.ts";
import { getStoredLanguage, LANGUAGES, setLanguage, t } from "../text.ts";

const THEME = "theme";

/** Page for the settings stored in the browser: the tab's token, the language and the theme. */
export function SettingsPage() {
  return (
    <>
      <PageTitle>{t("settings")}</PageTitle>
      <Login />
      <div class="fields apart">
        <label>
          {t("language")}
          <select
            defaultValue={getStoredLanguage()}
            onChange={(event) => {
              setLanguage(event.currentTarget.value);
              notifyNavigation();
            }}
          >
            <option value="">{t("asBrowser")}</option>
            {Object.entries(LANGUAGES).map(([code, name]) => (
              <option key={code} value={code} lang={code}>
                {name}
              </option>
            ))}
          </select>
        </label>
        <label>
          {t("colours")}
          <select
            defaultValue={localStorage.getItem(THEME) ?? "system"}
            onChange={(event) => {
              localStorage.setItem(THEME, event.currentTarget.value);
              applyTheme();
            }}
          >
            <option value="system">{t("asSystem")}</option>
            <option value="light">{t("light")}</option>
            <option value="dark">{t("dark")}</option>
          </select>
        </label>
      </div>
      <h2>{t("keyboard")}</h2>
      <dl class="facts">
        <div>
          <dt>
            <kbd>/</kbd>
          </dt>
          <dd>{t("keySearch")}</dd>
        </div>
        <div>
          <dt>
            <kbd>g</kbd> <kbd>h</kbd> <kbd>s</kbd> <kbd>n</kbd> <kbd>k</kbd> <kbd>t</kbd>{" "}
            <kbd>c</kbd> <kbd>e</kbd>
          </dt>
          <dd>{t("keyGo")}</dd>
        </div>
      </dl>
      <p class="hint">Kvorum {AGENT_VERSION}</p>
    </>
  );
}

/** Login form. It validates the token and stores it until the tab is closed. */
function Login() {
  const [message, setMessage] = useState("");
  const [hasToken, setHasToken] = useState(getToken() !== "");
  const use = async (token: string): Promise<void> => {
    const before = getToken();
    setToken(token);
    try {
      const { value } = await fetchJson<{ readonly Description: string }>("v1/acl/token/self");
      setMessage(t("loggedInAs", { name: value.Description || token.slice(0, 8) }));
      setHasToken(true);
    } catch (error) {
      setToken(before);
      const isOff = error instanceof ResponseError && error.message.includes("disabled");
      setMessage(
        isOff
          ? t("noTokenNeeded")
          : error instanceof ResponseError
            ? t("tokenUnknown")
            : t("notReachedNothingDone"),
      );
    }
  };
  return (
    <form
      class="fields"
      onSubmit={(event) => {
        event.preventDefault();
        void use(String(new FormData(event.currentTarget).get("token") ?? "").trim());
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
        {hasToken ? (
          <button
            type="button"
            onClick={() => {
              setToken("");
              setHasToken(false);
              setMessage(t("loggedOut"));
            }}
          >
            {t("logOut")}
          </button>
        ) : null}
      </p>
      <p role="status">{message || t("tokenIsKept")}</p>
    </form>
  );
}

export function applyTheme(): void {
  document.documentElement.dataset["theme"] = localStorage.getItem(THEME) ?? "system";
}
