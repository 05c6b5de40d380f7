import { METHODS } from "node:http";
import Router from "@koa/router";
import escapeHtml from "escape-html";
import type { Context, Middleware } from "koa";
import { KVORUM_VERSION } from "../../model/index.ts";
import type { RequestState } from "./api-router.ts";
import type { HttpConfig } from "./interfaces.ts";
import { setRedirect, setResponse } from "./responses/send.ts";
import { findUiFile, getUiFiles } from "./ui-files.ts";

const PLAIN_TEXT = { "Content-Type": "text/plain; charset=utf-8" };
const UI_DISABLED_MESSAGE =
  "The web UI is off. Set ui = true in the agent's configuration, and restart the agent.\n";
const UNKNOWN_ROUTE_MESSAGE = "No such route. GET /v1/openapi.json lists the routes.\n";
const PAGE_HEADERS = {
  "Content-Type": "text/html; charset=utf-8",
  "Cache-Control": "no-cache",
  "X-Frame-Options": "DENY",
  "Referrer-Policy": "no-referrer",
};

/**
 * Content Security Policy that restricts the page to the agent's own assets and API. It is set in a
 * meta tag, because Consul sends no such header.
 */
const CONTENT_SECURITY_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'self'; form-action 'none'; require-trusted-types-for 'script'";

/** Creates the router of the web UI and its redirects. Like Consul's, it accepts any method. */
export function createUiRouter(config: HttpConfig): Router<RequestState> {
  const router = new Router<RequestState>({ sensitive: true, strict: true });
  const route = (path: string, handler: Middleware<RequestState>): void =>
    void router.register(path, METHODS, handler);
  // An unknown API path is a 404 even if the UI is mounted at the root.
  route("/v1/{*rest}", explainUnknownRoute);
  if (!config.ui) {
    route("/", (ctx) => setResponse(ctx, 200, PLAIN_TEXT, "Consul Agent"));
    for (const path of ["/ui", "/ui/{*view}"]) route(path, explainDisabledUi);
    return router;
  }
  const base = config.uiContentPath;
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

/**
 * Explains the 404 to a person who uses a browser or curl. Client libraries get Consul's empty
 * body, by which they can tell a route that an agent lacks from an object that does not exist.
 */
function explainUnknownRoute(ctx: Context): void {
  const isPerson =
    ctx.get("User-Agent").startsWith("curl/") || ctx.get("Accept").includes("text/html");
  if (isPerson) setResponse(ctx, 404, PLAIN_TEXT, UNKNOWN_ROUTE_MESSAGE);
  else setResponse(ctx, 404);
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
  if (ctx.acceptsEncodings("gzip"))
    setResponse(ctx, 200, { "Content-Encoding": "gzip" }, await file.compress());
  else setResponse(ctx, 200, {}, file.content);
}

/**
 * Renders the HTML shell for every path under `/ui/`; routing happens in the browser. All URLs are
 * relative to the base URL, so a proxy can serve the UI under any path.
 */
function renderUiPage(
  config: Pick<HttpConfig, "nodeName" | "datacenter" | "uiContentPath" | "accessControl">,
  path: string,
): string {
  const up = "../".repeat(path.split("/").length - 2);
  const { script, style } = getUiFiles();
  const ui = config.uiContentPath.slice(1);
  const meta = {
    ui,
    datacenter: config.datacenter,
    version: KVORUM_VERSION,
    access: config.accessControl ? "on" : "off",
  };
  const file = (name: string): string => escapeHtml(`${ui}${UI_ASSETS_PATH}${name}`);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${CONTENT_SECURITY_POLICY}">
<base href="${up === "" ? "./" : up}">
<meta name="viewport" content="width=device-width">
${Object.entries(meta)
  .map(([name, content]) => `<meta name="${name}" content="${escapeHtml(content)}">`)
  .join("\n")}
<title>Kvorum: ${escapeHtml(config.nodeName)}</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="${file(style)}">
<script type="module" src="${file(script)}"></script>
</head>
<body>
<div id="app"></div>
<noscript>The web UI requires JavaScript. The same data is available from <a href="v1/openapi.json">the HTTP API</a>.</noscript>
</body>
</html>
`;
}

/** Asset directory under the UI path. It cannot collide with a datacenter name. */
const UI_ASSETS_PATH = "_/";
