import { KVORUM_VERSION } from "../../model/index.ts";
import type { HttpConfig } from "./interfaces.ts";
import { getUiFiles } from "./ui-files.ts";

/**
 * Content Security Policy that restricts the page to the agent's own assets and API. It is set in a
 * meta tag, because Consul sends no such header.
 */
const CONTENT_SECURITY_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'self'; form-action 'none'; require-trusted-types-for 'script'";

/**
 * Renders the HTML shell for every path under `/ui/`; routing happens in the browser. All URLs are
 * relative to the base URL, so a proxy can serve the UI under any path.
 */
export function renderUiPage(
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
export const UI_ASSETS_PATH = "_/";

const HTML: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
};

function escapeHtml(text: string): string {
  return text.replace(/[&<>"]/g, (char) => HTML[char] ?? char);
}
