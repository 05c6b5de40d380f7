import { getToken } from "../api.ts";
import { PageTitle } from "../components.tsx";
import { LoginForm } from "../login.tsx";
import { AGENT_VERSION, notifyNavigation } from "../router.ts";
import { getStoredLanguage, LANGUAGES, setLanguage, t } from "../text.ts";

const THEME = "theme";

/** Page for the settings stored in the browser: the tab's token, the language and the theme. */
export function SettingsPage() {
  return (
    <>
      <PageTitle>{t("settings")}</PageTitle>
      {getToken() === "" ? null : <p role="status">{t("loggedIn")}</p>}
      <LoginForm />
      <div class="fields apart">
        <label>
          {t("language")}
          <select
            defaultValue={getStoredLanguage()}
            onChange={(event) => setLanguage(event.currentTarget.value).then(notifyNavigation)}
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
            <kbd>Ctrl</kbd> <kbd>K</kbd>
          </dt>
          <dd>{t("findAnything")}</dd>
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

export function applyTheme(): void {
  document.documentElement.dataset["theme"] = localStorage.getItem(THEME) ?? "system";
}
