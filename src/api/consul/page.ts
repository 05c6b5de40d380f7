import { version } from "../../model/index.ts";
import type { HttpConfig } from "./ports.ts";
import { uiFiles } from "./ui-files.ts";

/** What the browser lets the page do: nothing but show the agent's own files and ask the agent. It stands in the page, as Consul's answers have no such header. */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'self'; form-action 'none'; require-trusted-types-for 'script'";

/**
 * The page below `/ui/`, the same for all addresses there: what it shows it takes from the address. All that it asks for is relative to its base, so that a
 * proxy may put it below any path.
 */
export function pageOf(config: Pick<HttpConfig, "nodeName" | "datacenter" | "uiContentPath" | "accessControl">, path: string): string {
  const up = "../".repeat(path.split("/").length - 2);
  const { script, style } = uiFiles();
  const ui = config.uiContentPath.slice(1);
  const meta = { ui, datacenter: config.datacenter, version, access: config.accessControl ? "on" : "off" };
  const file = (name: string): string => escapeHtml(`${ui}${ASSETS}${name}`);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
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
<noscript>The pages need scripts. The same is there for curl: <a href="v1/openapi.json">the API</a>.</noscript>
</body>
</html>
`;
}

/** Below the path of the pages; no datacenter is called so. */
export const ASSETS = "_/";

const HTML: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;" };

function escapeHtml(text: string): string {
  return text.replace(/[&<>"]/g, (char) => HTML[char] ?? char);
}
