import { createRequire } from "node:module";
import { join, relative } from "node:path";

/** Functions of deferred modules that an importer reads while it loads, as Koa does for mime-types. */
const DEFERRED_UNTIL_CALLED = ["contentType"];

/**
 * Replaces each matching module with getters that load it. A package becomes a chunk of its own, so
 * only the agent's bundle can defer packages.
 */
export const deferLoading = (filter) => ({
  name: "defer-loading",
  setup(builder) {
    const root = builder.initialOptions.absWorkingDir;
    builder.onResolve({ filter }, async ({ path, namespace, resolveDir, pluginData }) => {
      if (namespace === "getters" || pluginData !== undefined) return undefined;
      if (path.startsWith("node:")) return { path, namespace: "getters" };
      const options = { kind: "require-call", resolveDir, pluginData: "resolving" };
      return {
        path: relative(root, (await builder.resolve(path, options)).path),
        namespace: "getters",
      };
    });
    builder.onLoad({ filter: /./, namespace: "getters" }, ({ path }) => {
      const isBuiltIn = path.startsWith("node:");
      const names = Object.keys(
        createRequire(import.meta.url)(isBuiltIn ? path : join(root, path)),
      );
      const load = isBuiltIn ? `require("${path}")` : `__now(import("package:${path}")).value`;
      const getters = names.map((name) =>
        DEFERRED_UNTIL_CALLED.includes(name)
          ? `${name}: (...args) => load().${name}(...args)`
          : `get ${name}() { return load().${name}; }`,
      );
      return {
        contents: `const load = () => ${load}; module.exports = { ${getters.join(", ")} };`,
      };
    });
    builder.onResolve({ filter: /^package:/ }, ({ path }) => ({
      path: path.slice("package:".length),
      namespace: "package",
    }));
    builder.onLoad({ filter: /./, namespace: "package" }, ({ path }) => ({
      contents: `export const value = require("./${path}");`,
      resolveDir: root,
    }));
  },
});
