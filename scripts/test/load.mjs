// The entry point of a bundled job's process. It is plain JavaScript, so that it needs no loader.
//
// node:test tracks every promise with an async hook, which makes promises several times slower. It
// needs the hook to find the parent of a test that is being declared, and the test that caused an
// uncaught error. So the hook is disabled once all tests are declared, and such an error ends the job.
import asyncHooks from "node:async_hooks";
import { pathToFileURL } from "node:url";

const { createHook } = asyncHooks;
const hooks = [];
asyncHooks.createHook = (callbacks) => {
  const hook = createHook(callbacks);
  hooks.push(hook);
  return hook;
};
const { beforeEach, describe } = await import("node:test");
asyncHooks.createHook = createHook;

const loading = import(pathToFileURL(process.argv.pop()).href);
// Without this first suite, the top-level `after` hooks could run while a file is still loading.
describe("loading the test files", () => loading);

let currentTest = "(loading)";
beforeEach(({ name }) => {
  currentTest = name;
});
for (const event of ["uncaughtException", "unhandledRejection"]) {
  process.on(event, (error) => {
    console.error(`${event} during or after "${currentTest}":`, error);
    process.exit(1);
  });
}

await loading;
for (const hook of hooks) hook.disable();
