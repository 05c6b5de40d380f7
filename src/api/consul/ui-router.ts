import { METHODS } from "node:http";
import Router from "@koa/router";
import type { Context, Middleware } from "koa";
import type { RequestState } from "./api-router.ts";
import type { HttpConfig } from "./interfaces.ts";
import { renderUiPage, UI_ASSETS_PATH } from "./page.ts";
import { setRedirect, setResponse } from "./responses/send.ts";
import { findUiFile } from "./ui-files.ts";

const PLAIN_TEXT = { "Content-Type": "text/plain; charset=utf-8" };
const UI_DISABLED_MESSAGE =
  "The web UI is off. Set ui = true in the agent's configuration, and restart the agent.\n";
const PAGE_HEADERS = {
  "Content-Type": "text/html; charset=utf-8",
  "Cache-Control": "no-cache",
  "X-Frame-Options": "DENY",
  "Referrer-Policy": "no-referrer",
};

/** Creates the router of the web UI and its redirects. Like Consul's, it accepts any method. */
export function createUiRouter(config: HttpConfig): Router<RequestState> {
  const router = new Router<RequestState>({ sensitive: true, strict: true });
  const route = (path: string, handler: Middleware<RequestState>): void =>
    void router.register(path, METHODS, handler);
  if (!config.ui) {
    route("/", (ctx) => setResponse(ctx, 200, PLAIN_TEXT, "Consul Agent"));
    for (const path of ["/ui", "/ui/{*view}"]) route(path, explainDisabledUi);
    return router;
  }
  const base = config.uiContentPath;
  // An unknown API path is a 404 even if the UI is mounted at the root.
  route("/v1/{*rest}", (ctx) => setResponse(ctx, 404));
  route("/", (ctx) => setRedirect(ctx, base));
  if (base !== "/") route(base.slice(0, -1), (ctx) => setRedirect(ctx, base));
  route("/robots.txt", (ctx) => setResponse(ctx, 200, PLAIN_TEXT, "User-agent: *\nDisallow: /\n"));
  route(`${base}{*directory/}index.html`, (ctx) =>
    setResponse(ctx, 301, { Location: `./${ctx.search}` }),
  );
  route(`${base}${UI_ASSETS_PATH}{*name}`, (ctx) =>
    serveAsset(ctx, ctx.state.target.path.slice(base.length + UI_ASSETS_PATH.length)),
  );
  // Serve the same HTML for all remaining paths, because the UI does its routing in the browser.
  route(`${base}{*view}`, (ctx) =>
    setResponse(ctx, 200, PAGE_HEADERS, renderUiPage(config, ctx.url.replace(/[?#].*/s, ""))),
  );
  return router;
}

/** Names the setting to browsers and curl. API clients send no `Accept`, and get Consul's 404. */
function explainDisabledUi(ctx: Context): void {
  if (ctx.get("Accept") === "") setResponse(ctx, 404);
  else setResponse(ctx, 404, PLAIN_TEXT, UI_DISABLED_MESSAGE);
}

async function serveAsset(ctx: Context, name: string): Promise<void> {
  const file = findUiFile(name);
  if (file === undefined) return setResponse(ctx, 404);
  ctx.set({
    "Content-Type": file.type,
    "Cache-Control": "public, max-age=31536000, immutable",
    Vary: "Accept-Encoding",
    "X-Content-Type-Options": "nosniff",
  });
  if (/\bgzip\b/.test(ctx.get("Accept-Encoding")))
    setResponse(ctx, 200, { "Content-Encoding": "gzip" }, await file.compress());
  else setResponse(ctx, 200, {}, file.content);
}
