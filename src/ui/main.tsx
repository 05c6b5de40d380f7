import { render } from "preact";
import { loadDatacenters } from "./api.ts";
import { LOGO_URL } from "./icons.tsx";
import { applyTheme } from "./pages/settings.tsx";
import { handleLinkClick } from "./router.ts";
import { App } from "./shell/app.tsx";
import { handleMenuShortcut } from "./shell/sidebar.tsx";
import { getLanguage } from "./text.ts";

applyTheme();
document.documentElement.lang = getLanguage();
document.querySelector('link[rel="icon"]')?.setAttribute("href", LOGO_URL);
addEventListener("click", handleLinkClick);
addEventListener("keydown", handleMenuShortcut);
await loadDatacenters();
const root = document.getElementById("app");
if (root !== null) render(<App />, root);
